/** The brand by which refs from any copy of this package are recognized. */
export const refBrand: unique symbol = Symbol.for('@actor/ref');
