// The panel with the three nodes and the Kill and Deploy buttons. It polls the demo's supervisor, because a dead node
// can't report its own state.

import { button, byId, element } from './dom.ts';

interface FleetStatus {
  readonly nodes: readonly { readonly name: string; readonly state: string; readonly version: number }[];
  readonly isBusy: boolean;
}

const pollMs = 500;
let host: string | undefined;
let shown = '';

/** Marks the node that has loaded the open document. */
export function showHost(name: string | undefined): void {
  host = name;
}

export async function showFleet(): Promise<void> {
  byId('deploy').onclick = () => void call('POST', '/demo/deploy');
  for (; !byId('fleet').hidden; await new Promise((resolve) => setTimeout(resolve, pollMs)))
    if (!document.hidden) await call('GET', '/demo');
}

async function call(method: string, path: string): Promise<void> {
  try {
    const response = await fetch(path, { method, signal: AbortSignal.timeout(3_000) });
    // A node that runs by itself has no supervisor.
    if (response.status === 404) byId('fleet').hidden = true;
    if (response.ok) show((await response.json()) as FleetStatus);
  } catch {
    // The status indicator already shows that the connection is down.
  }
}

function show(fleet: FleetStatus): void {
  // Replacing a button under the pointer would lose its click.
  if (shown === (shown = JSON.stringify([fleet, host]))) return;
  const cards = fleet.nodes.map(({ name, state, version }) => {
    const kill = button('kill', 'Kill', () => void call('POST', `/demo/kill/${name}`));
    kill.ariaLabel = `Kill ${name}`;
    const label = element('span', '', element('b', '', name), element('small', '', `${state} · v${version}`));
    const card = element('li', name === host ? 'row node home' : 'row node', label, kill);
    card.dataset['state'] = state;
    return card;
  });
  byId('nodes').replaceChildren(...cards);
  for (const one of byId('fleet').querySelectorAll('button')) one.disabled = fleet.isBusy;
}
