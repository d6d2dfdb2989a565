// The shopping cart that all contenders store. A request adds an item and drops the oldest one, so the cart
// stays at about 350 bytes of JSON.

export interface Item {
  readonly sku: string;
  readonly quantity: number;
}

export interface CartState {
  /** The number of items that have ever been added, which is also the reply to a request. */
  added: number;
  readonly customer: string;
  readonly items: Item[];
}

/** The highest number of carts in a workload. */
export const cartCount = 2_000;

export const cartId = (number: number): string => `cart-${number}`;

export const newItem = (number: number): Item => ({
  sku: `article-${1_000 + (number % 9_000)}`,
  quantity: 1,
});

export const newCart = (): CartState => ({
  added: 0,
  customer: 'Ada Lovelace, 12 St James’s Square',
  items: Array.from({ length: 8 }, (_, at) => newItem(at)),
});

/** Changes the cart, and returns the reply to the request. */
export function addItem(cart: CartState, item: Item): number {
  cart.items.shift();
  cart.items.push(item);
  return (cart.added += 1);
}
