// The browser script. It imports only the protocol's types, so the schemas stay out of the bundle.

import { connect, reliable } from '@actor/client';
import { live } from '@actor/client/live';
import type { Cart } from './protocol.ts';

const user = new URLSearchParams(location.search).get('user') || 'ada';
const client = connect({ url: '/actors', token: user });
const cart = client.ref<typeof Cart>('cart');

const form = document.querySelector('form')!;
const input = document.querySelector('input')!;
const list = document.querySelector('ul')!;
const notice = document.querySelector('[role=status]')!;

function show(text: string): void {
  notice.textContent = text;
}

function showError(error: unknown): void {
  if (cart.isRefusal(error, 'full')) show(`A cart holds ${error.details.atMost} items at most.`);
  else if (cart.isRefusal(error, 'empty')) show('The cart is empty.');
  else show(String(error));
}

// The view updates after each saved change, and reconnects by itself.
const items = live(cart).items();
items.subscribe(({ value = [], error }) => {
  list.replaceChildren();
  for (const { product } of value) list.appendChild(document.createElement('li')).textContent = product;
  if (error) showError(error);
});

form.addEventListener('submit', (event) => {
  event.preventDefault();
  const added = reliable(cart).ask.add({ product: input.value }); // retries, and takes effect once
  added.then(() => show(''), showError);
  form.reset();
});
document.querySelector('#check-out')!.addEventListener('click', () => {
  const receipt = reliable(cart).ask.checkOut();
  receipt.then(({ orderId, cents }) => show(`Order ${orderId} costs ${cents} cents.`), showError);
});
