/** The brand by which `isActorRef` and the encoders recognize refs from any copy of this package. */
export const refBrand: unique symbol = Symbol.for('@actor/ref');
