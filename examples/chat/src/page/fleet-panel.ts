// The three nodes, with the buttons that kill and deploy. It asks the demo, not the cluster, which can't report its own death.

import type { FleetStatus } from '../demo/status.ts';
import { button, byId, element } from './dom.ts';
import type { RoomRef } from './line.ts';
import { forever } from './session.ts';

const pollMs = 500;
const cards = new Map<string, HTMLElement>();
let home: string | undefined;

export function showFleet(): void {
  byId('deploy').onclick = () => void call('POST', '/demo/deploy');
  const poll = async (): Promise<void> => {
    if (!document.hidden) await call('GET', '/demo');
    setTimeout(() => void poll(), pollMs);
  };
  void poll();
}

/** Marks the node that the open room runs on. */
export async function showHome(room: RoomRef, signal: AbortSignal): Promise<void> {
  for await (home of room.stream.home(undefined, { ...forever, signal }))
    for (const [name, card] of cards) card.classList.toggle('home', name === home);
}

async function call(method: string, path: string): Promise<void> {
  try {
    const response = await fetch(path, { method, signal: AbortSignal.timeout(3_000) });
    if (response.ok) show((await response.json()) as FleetStatus);
  } catch {
    // The page shows already that it is not connected.
  }
}

function show({ nodes, isBusy }: FleetStatus): void {
  for (const { name, state, version } of nodes) {
    const card = cards.get(name) ?? addCard(name);
    card.dataset['state'] = state;
    card.querySelector('.state')?.replaceChildren(`${state} · v${version}`);
  }
  for (const one of byId('fleet').querySelectorAll('button')) one.disabled = isBusy;
}

function addCard(name: string): HTMLElement {
  const kill = button('kill', 'Kill', () => void call('POST', `/demo/kill/${name}`));
  kill.ariaLabel = `Kill ${name}`;
  const parts = [element('b', '', name), element('span', 'state'), element('span', 'tag', 'this room'), kill];
  const card = element('li', name === home ? 'node home' : 'node', ...parts);
  cards.set(name, card);
  byId('nodes').append(card);
  return card;
}
