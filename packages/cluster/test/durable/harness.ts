// One simulated node with a durable() entity whose handlers the test supplies, and a store whose writes it controls.

/* oxlint-disable typescript/no-explicit-any -- each test passes its own handlers, events and results */

import {
  actor,
  ActorError,
  ask,
  collection,
  durable,
  type DurableContext,
  type DurableDefinition,
  type DurableReadContext,
  type Logger,
  memoryStateStore,
  type Outcome,
  protocol,
  type StateStore,
  stream,
  tell,
  view,
} from '@actor/core';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterConfig, EntityOptions, IndexOptions } from '../../src/index.ts';
import { World } from '../world.ts';

export interface State {
  n: number;
  list: unknown[];
}

const messages = {
  act: ask<number, unknown, { no: { seen?: unknown } }>(),
  actAsync: ask<number, unknown>(),
  run: tell<number>(),
  add: tell<number>(),
  failed: tell<unknown>(),
  follow: stream<number, unknown>(),
  n: view<void, number>(),
};
export const Box = protocol('box', messages);
export const Witness = protocol('witness', { note: tell<unknown>(), echo: ask<unknown, unknown>() });
export const Log = collection<unknown>('log');

export type Context = DurableContext<typeof messages, State, void, any, any>;
type StreamContext = DurableReadContext<typeof messages, State, void, any>;
type Body = (ctx: Context) => unknown;
type Definition = DurableDefinition<typeof messages, State, void, any, any>;

export interface Setup {
  readonly definition?: Partial<Definition>;
  readonly options?: Partial<EntityOptions<void>> & { readonly index?: IndexOptions<State, any> };
  readonly store?: StateStore;
  readonly config?: Partial<ClusterConfig>;
}

export const writeMs = 10;

/** Makes the writes of boxes take `writeMs`, lists them, and fails them on request. */
function controlWrites(store: StateStore, pause: (ms: number) => Promise<void>) {
  const control = { writes: [] as string[], failure: undefined as Outcome | undefined };
  for (const method of ['save', 'append', 'delete'] as const) {
    const write = store[method].bind(store) as (...all: unknown[]) => Promise<void>;
    store[method] = async (key: string, ...rest: unknown[]) => {
      if (!key.startsWith('box/')) return write(key, ...rest);
      control.writes.push(`${method} ${key.slice(4)}`);
      await pause(writeMs);
      const outcome = control.failure;
      if (outcome !== 'none') await write(key, ...rest);
      if (outcome !== undefined) throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'away', { outcome });
    };
  }
  return control;
}

function recordingLogger(lines: Record<string, any>[], bound: object = {}): Logger {
  const log = (fields: object | string, message?: string): void =>
    void lines.push({ ...bound, ...(fields as object), message });
  const child = (more: object): Logger => recordingLogger(lines, { ...bound, ...more });
  return { trace() {}, debug() {}, info() {}, warn: log, error: log, child };
}

export async function open({ definition, options, config, store = memoryStateStore()() }: Setup = {}) {
  const world = new World();
  const { simulation } = world;
  const warnings: Record<string, any>[] = [];
  const cluster = await world.start('a', { joinAddresses: [], logger: recordingLogger(warnings), ...config });
  const pause = (ms: number): Promise<void> =>
    new Promise((resolve) => world.seat('a').runtime.after(ms, resolve));
  const control = controlWrites(store, pause);
  const bodies: ((ctx: any) => any)[] = [];
  const register = (body: (ctx: any) => unknown): number => bodies.push(body) - 1;
  const seen = { notes: [] as unknown[], failures: [] as unknown[], starts: 0 };
  const box = durable(Box, {
    state: (): State => ({ n: 0, list: [] }),
    local: () => ((seen.starts += 1), {}),
    views: { n: ({ state }) => state.n },
    on: {
      act: (ctx, at) => bodies[at]?.(ctx),
      actAsync: async (ctx, at) => bodies[at]?.(ctx),
      run: (ctx, at) => void bodies[at]?.(ctx),
      add: (ctx, n) => void (definition?.apply ? ctx.record(n) : (ctx.state.n += n)),
      failed: (ctx, report) => ctx.afterCommit(() => seen.failures.push(report)),
      follow: (ctx, at) => bodies[at]?.(ctx),
    },
    ...definition,
  } as Definition & { views: object });
  const settings = { store: () => store, stateLoss: 'accepted', passivateAfterMs: 5_000, ...options };
  const boxes = cluster.entities(
    box,
    settings as EntityOptions<void, false> & { index: IndexOptions<State, Pick<State, 'n'>> },
  );
  const witnessActor = actor(Witness, {
    on: { note: (_, note) => void seen.notes.push(note), echo: (_, v) => v },
  });
  cluster.entities(witnessActor);
  /** A plain actor, because a handler can't tell an entity. */
  const witness = cluster.system.spawn(witnessActor);
  const slow = { timeoutMs: 60_000 };
  /** Calls a handler that is not async. The promise is not settled in the simulation. */
  const call = (body: Body, id = 'x'): Promise<any> => boxes.get(id).ask.act(register(body), slow);
  const callAsync = (body: Body, id = 'x', timeout = slow): Promise<any> =>
    boxes.get(id).ask.actAsync(register(body), timeout);
  const { settle } = simulatedTime(() => simulation);
  return {
    ...{ world, simulation, cluster, boxes, witness, store, control, seen, warnings },
    ...{ pause, register, call, callAsync, settle },
    act: (body: Body, id?: string) => settle(call(body, id)),
    actAsync: (body: Body, id?: string) => settle(callAsync(body, id)),
    follow: (body: (ctx: StreamContext) => AsyncIterable<unknown>) =>
      boxes.get('x').stream.follow(register(body)),
    /** Settles calls together, and returns the result or the error of each. */
    all: (...calls: Promise<unknown>[]): Promise<any[]> =>
      settle(Promise.all(calls.map((one) => one.catch((error: unknown) => error)))),
    /** Returns the state that the entity loads after it was passivated. */
    stored: async (id = 'x'): Promise<State> => {
      await simulation.advance(20_000);
      return settle(call((ctx) => ctx.state, id));
    },
    items: (id = 'x'): Promise<unknown[]> =>
      settle(
        callAsync(
          async (ctx) => (await ctx.collection(Log).range({ limit: 1_000 })).items.map(({ value }) => value),
          id,
        ),
      ),
  };
}
