// The application behind the gateways: ledgers that list the calls they have handled, and orders whose ids are reused.
import { replicatedState } from '@actor/cluster';
import { ask, durable, protocol, refusals, refuse, type StandardSchema, tell, view } from '@actor/core';
import { type Gateway, gateway } from '@actor/gateway';
import type { SimulatedProcess } from '@actor/testkit';
import { runProtocol, workflow, workflows } from '@actor/workflow';

const number = {
  '~standard': {
    version: 1,
    vendor: 'sim',
    validate: (value: unknown) =>
      typeof value === 'number' ? { value } : { issues: [{ message: 'must be a number' }] },
    types: undefined as { input: number; output: number } | undefined,
  },
} as const;

const numbers: StandardSchema<number[]> = {
  '~standard': {
    version: 1,
    vendor: 'sim',
    validate: (value) => ({ value: (value as number[]).map(Number) }),
  },
};

/** Each payload is the number of its call. */
export const Ledger = protocol('ledger', {
  /** Replies with the position of the new entry. */
  add: ask(number, number, refusals({ unlucky: undefined })),
  note: tell(number),
  entries: view(undefined, numbers),
});
const Order = protocol('order', { run: ask(number, number), tip: ask(number, number), note: tell(number) });
export const OrderRun = runProtocol(Order);

export interface ShopObserver {
  /** Called when a run acts on a call. The key is the same if the step is repeated. */
  recordStep(call: number, key: string): void;
  /** Called when a ledger handles an `add`. Each activation of a ledger passes its own object. */
  recordAdd(call: number, activation: object): void;
}

/** Hosts the application, and returns its gateway. A token is the user's name, or `expired`. */
export function hostShop({ cluster, random }: SimulatedProcess, observer: ShopObserver): Gateway {
  const ledger = durable(Ledger, {
    state: () => ({ entries: [] as number[] }),
    on: {
      add({ state, stopping }, call) {
        observer.recordAdd(call, stopping);
        // A repeat that ran again would probably succeed.
        if (random.chance(0.1)) throw refuse(Ledger, 'unlucky');
        return state.entries.push(call) - 1;
      },
      note: ({ state }, call) => void state.entries.push(call),
    },
    views: { entries: ({ state }) => state.entries },
  });
  const order = workflow(Order, async (run, call) => {
    await run.step('charge', ({ key }) => observer.recordStep(call, key));
    const message = await run.until(['tip', 'note'], { timeoutMs: 1_000 });
    if (message === undefined) return call;
    await run.step('handle', ({ key }) => observer.recordStep(message.payload, key));
    if (message.name === 'tip') message.reply(message.payload);
    return call;
  });
  const storage = { store: replicatedState(), shards: 8 };
  const ledgers = cluster.entities(ledger, storage);
  const orders = workflows(cluster, order, { ...storage, keepMs: 0 });
  return gateway({
    authenticate: ({ token }) => (token === 'expired' || !token ? undefined : { subject: token }),
  })
    .expose(Ledger, { messages: ['add', 'note', 'entries'], to: ({ key }) => ledgers.get(key) })
    .expose(OrderRun, { messages: ['run', 'tip', 'note'], to: ({ key }) => orders.get(key) });
}
