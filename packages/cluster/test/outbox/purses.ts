// Purses on one node, whose handlers run any code that a test gives them, and whose store can reject saves.

import {
  actor,
  ActorError,
  ask,
  durable,
  type DurableContext,
  memoryStateStore,
  protocol,
  refuse,
  type StateStore,
  tell,
} from '@actor/core';
import { World } from '../world.ts';

const messages = {
  act: ask<void, unknown, { declined: void }>(),
  receive: tell(),
  ring: tell<string>(),
};
export const Purse = protocol('purse', messages);
const Sender = protocol('sender', { send: ask() });
const Limit = protocol('limit', { check: ask<void, void, { tooMuch: void }>() });

interface PurseState {
  balance: number;
}
export type Context = DurableContext<typeof messages, PurseState, void, unknown, string>;
type Action = (ctx: Context) => unknown;

export function decline(): never {
  throw refuse(Purse, 'declined');
}

/** Asks another entity, which refuses. */
export const checkLimit = (ctx: Context): Promise<void> => ctx.entities(Limit).get('daily').ask.check();

/** Starts the node. The purse starts with 100, and `options` are added to its definition. */
export async function openPurse(options: Record<string, unknown> = {}) {
  const store: StateStore = memoryStateStore()();
  const world = new World();
  const { simulation } = world;
  const cluster = await world.start('a', { joinAddresses: [] });
  const pause = (ms: number, signal?: AbortSignal): Promise<void> =>
    new Promise((resolve, reject) => {
      world.seat('a').runtime.after(ms, resolve);
      signal?.addEventListener('abort', () => reject(signal.reason as Error));
    });
  const faults = { isAway: false, delayMs: 0, saves: 0 };
  const save = store.save.bind(store);
  store.save = async (...write) => {
    faults.saves += 1;
    if (faults.delayMs > 0) await pause(faults.delayMs);
    if (faults.isAway) throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'away', { outcome: 'none' });
    return save(...write);
  };
  const script: { act?: Action; receive?: Action } = {};
  const rings: string[] = [];
  const purse = durable(Purse, {
    state: (): PurseState => ({ balance: 100 }),
    ...(options as object),
    on: {
      act: async (ctx: unknown) => script.act?.(ctx as Context),
      receive: async (ctx: unknown) => void (await script.receive?.(ctx as Context)),
      ring: (_, name) => void rings.push(name),
    },
  });
  const hosting = { store: () => store, stateLoss: 'accepted', passivateAfterMs: 10_000 } as const;
  const purses = cluster.entities(purse, hosting);
  const senders = cluster.entities(
    durable(Sender, { on: { send: (ctx) => ctx.outbox(Purse, 'ada').tell.receive() } }),
    hosting,
  );
  cluster.entities(actor(Limit, { on: { check: () => Promise.reject(refuse(Limit, 'tooMuch')) } }));
  /** Runs `body` as the handler of an ask, and resolves with its result or its error code. */
  const act = (body: Action, timeoutMs = 20_000): Promise<unknown> => {
    script.act = body;
    const asking = purses.get('ada').ask.act(undefined, { timeoutMs });
    return simulation.settle(asking.catch((error: ActorError) => error.code));
  };
  /** Runs `body` as the handler of an outbox message. */
  const receive = async (body: Action): Promise<void> => {
    script.receive = body;
    await simulation.settle(senders.get('bob').ask.send());
    await simulation.advance(200);
  };
  const storedBalance = async (): Promise<unknown> => {
    await simulation.advance(30_000);
    return act((ctx) => ctx.state.balance);
  };
  return { simulation, purses, store, script, faults, rings, pause, act, receive, storedBalance };
}
