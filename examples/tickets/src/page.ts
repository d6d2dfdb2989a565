// The script of the page. It imports only types from the protocols, so the schemas stay out of the bundle.

import { connect, reliable } from '@actor/client';
import { live } from '@actor/client/live';
import type { PurchaseRun, Show, Wallet } from './protocol.ts';

const token = new URLSearchParams(location.search).get('user') ?? 'ada';
const client = connect({ url: '/actors', token });
const gala = client.ref<typeof Show>('show', 'gala');
const wallet = client.ref<typeof Wallet>('wallet');
const purchase = client.ref<typeof PurchaseRun>('purchase');
const [seats, actions] = document.querySelectorAll('p');
const output = document.querySelector('output');
let holdId = 0;

function button(label: string, action: () => Promise<unknown>) {
  const onclick = async () => output?.replaceChildren(`${label}: ${await action().then(String, String)}`);
  return Object.assign(document.createElement('button'), { textContent: label, onclick });
}

const hold = async (seat: number) => `hold ${(holdId = await reliable(gala).ask.hold([seat]))}`;
const topUp = () => reliable(wallet).ask.topUp(5_000);
const buy = () => reliable(purchase).ask.run({ showId: 'gala', holdId });

const buttons: HTMLElement[] = [];
const seatMap = live(gala).seats();
seatMap.subscribe(({ value = [] }) => {
  for (const [seat, status] of value.entries()) {
    const element = (buttons[seat] ??= button(`${seat}`, () => hold(seat)));
    if (!element.title) seats?.append(element);
    if (element.title !== status) element.title = status;
  }
});
actions?.append(button('Top up', topUp), button('Buy', buy));
