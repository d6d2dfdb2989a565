// The panel with the three nodes and the Kill and Deploy buttons. It polls the demo's supervisor, because a dead node
// can't report its own state.

import { button, byId, element, showMessage, update } from './dom.ts';

interface FleetStatus {
  readonly nodes: readonly { readonly name: string; readonly state: string; readonly version: number }[];
  readonly isBusy: boolean;
}

const pollMs = 500;
let host: string | undefined;
let last: FleetStatus = { nodes: [], isBusy: true };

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
    const response = await fetch(path, { method, signal: AbortSignal.timeout(10_000) });
    // A node that runs by itself has no supervisor.
    if (response.status === 404) return void (byId('fleet').hidden = true);
    if (!response.ok) throw new Error(`The supervisor answered with the status ${response.status}.`);
    show((last = (await response.json()) as FleetStatus));
  } catch {
    show({ nodes: last.nodes.map((node) => ({ ...node, state: 'unknown' })), isBusy: true });
    if (method === 'POST')
      showMessage('The demo did not confirm the command. Check the nodes before you repeat it.');
  }
}

function show(fleet: FleetStatus): void {
  const cardOf = ({ name, state, version }: FleetStatus['nodes'][number]): HTMLElement => {
    const kill = button('kill', 'Kill', () => void call('POST', `/demo/kill/${name}`));
    kill.ariaLabel = `Kill ${name}`;
    const label = element('span', '', element('b', '', name), element('small', '', `${state} · v${version}`));
    const card = element('li', name === host ? 'row node home' : 'row node', label, kill);
    card.dataset['state'] = state;
    return card;
  };
  update(byId('nodes'), [fleet, host], () => fleet.nodes.map(cardOf));
  for (const one of byId('fleet').querySelectorAll('button')) one.disabled = fleet.isBusy;
}
