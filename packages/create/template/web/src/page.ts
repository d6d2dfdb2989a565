// The browser script. It imports only the protocol's types, so the schemas stay out of the bundle.

import { connect, reliable } from '@actor/client';
import { live } from '@actor/client/live';
import type { Cart } from './protocol.ts';

const user = new URLSearchParams(location.search).get('user') || 'ada';
const client = connect({ url: '/actors', token: user });
const cart = client.ref<typeof Cart>('cart');

const form = document.querySelector('form')!;
const input = document.querySelector('input')!;
const addButton = document.querySelector<HTMLButtonElement>('#add')!;
const checkOutButton = document.querySelector<HTMLButtonElement>('#check-out')!;
const list = document.querySelector('ul')!;
const notice = document.querySelector('#notice')!;
const connection = document.querySelector('#connection')!;

// The view updates after each saved change, and reconnects by itself.
const items = live(cart).items();
let isBusy = false;

function render(): void {
  const { status, value = [] } = items.current;
  list.replaceChildren();
  for (const { product } of value) list.appendChild(document.createElement('li')).textContent = product;
  connection.textContent = status === 'live' ? '' : 'Connecting… The list may be out of date.';
  input.readOnly = addButton.disabled = isBusy;
  checkOutButton.disabled = isBusy || status !== 'live' || value.length === 0;
}
items.subscribe(render);

/** A reliable call retries through an outage for this long, and takes effect once. */
const options = { timeoutMs: 15 * 60_000 };

/** Makes one change at a time, and shows that it is pending until it is stored. */
async function change(pendingText: string, send: () => Promise<string>): Promise<void> {
  isBusy = true;
  notice.textContent = pendingText;
  render();
  notice.textContent = await send().catch(describeError);
  isBusy = false;
  render();
}

function describeError(error: unknown): string {
  if (cart.isRefusal(error, 'full')) return `A cart holds ${error.details.atMost} items at most.`;
  if (cart.isRefusal(error, 'empty')) return 'The cart was already empty.';
  console.error(error);
  return (error as { outcome?: string }).outcome === 'none'
    ? 'Nothing was changed. Please try again.'
    : 'The change was not confirmed. Check your cart before you try again.';
}

form.addEventListener('submit', (event) => {
  event.preventDefault();
  void change(`Adding ${input.value}…`, async () => {
    await reliable(cart).ask.add({ product: input.value }, options);
    form.reset();
    return '';
  });
});
checkOutButton.addEventListener('click', () => {
  void change('Placing your order…', async () => {
    const { orderId, cents } = await reliable(cart).ask.checkOut(undefined, options);
    return `Order ${orderId} costs ${cents} cents.`;
  });
});
addEventListener('beforeunload', (event) => isBusy && event.preventDefault());
