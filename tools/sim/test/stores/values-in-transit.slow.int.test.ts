// Sends generated values along every route and through every store, and compares each outcome with one model of the rule.

import { deepStrictEqual } from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fetchClient } from '@actor/client/fetch';
import { ClusterManager, replicatedState } from '@actor/cluster';
import {
  type Actor,
  actor,
  type ActorError,
  ask,
  collection,
  durable,
  isActorError,
  memoryStateStore,
  message,
  pool,
  protocol,
  refusals,
  refuse,
  reliable,
  silentLogger,
  type StandardSchema,
  stream,
  tell,
  topic,
} from '@actor/core';
import { gateway } from '@actor/gateway';
import { postgres } from '@actor/postgres';
import { memoryStorage, raft } from '@actor/raft';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { fakePostgres } from '@actor/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { TestSystem } from '../../../../packages/core/test/test-system.ts';
import { SimulatedThreads } from '../../../../packages/core/test/threads/simulated-threads.ts';
import { hasPostgres, PostgresServer } from '../../../../packages/postgres/test/server.int.ts';
import {
  type Destination,
  expectedAt,
  fixedSources,
  hugeValues,
  inOtherRealm,
  inThisRealm,
  overwriteBytes,
  toComparable,
  valueSource,
} from './values.ts';

interface Parcel {
  readonly value: unknown;
}

/** The value of the current run. A handler takes it from here, so that no other route has converted it before. */
let parcel: Parcel = { value: undefined };
/** Receives what a handler or a subscriber has got. */
let deliver: (arrived: Parcel) => void = () => {};
let lastId = 0;
const nextId = (): string => `id${(lastId += 1)}`;

/** Runs `send`, and returns what is delivered next. */
async function delivered(send: () => unknown): Promise<Parcel> {
  const arrived = new Promise<Parcel>((resolve) => (deliver = resolve));
  await send();
  return arrived;
}

/** Overwrites the bytes of the parcel as soon as a call has returned, like a sender that reuses its buffers. */
function reusing<T>(call: T): T {
  overwriteBytes(parcel);
  return call;
}

const places = ['local', 'remote'] as const;
const messageRoutes = ['payload', 'reply', 'refusal', 'stream', 'topic'] as const;
const stores = ['memory', 'Raft', 'LMDB', 'fake PostgreSQL', 'PostgreSQL'] as const;
const storedRoutes = [
  'state',
  'event',
  'item',
  'outbox',
  'reminder',
  'stored reply',
  'input',
  'step',
  'result',
] as const;
const routeNames = [
  ...places.flatMap((place) => messageRoutes.map((route) => `a ${place} ${route}`)),
  'a thread',
  'a client',
  ...stores.flatMap((store) => storedRoutes.map((route) => `${route} in ${store}`)),
];
const routes = new Map<string, () => Promise<Parcel | undefined>>();

function destinationOf(route: string): Destination {
  if (route === 'a client') return { holds: 'client' };
  return /^(state|event) /.test(route)
    ? { holds: 'state', omitsUndefinedFields: route.endsWith('PostgreSQL') }
    : {};
}

const anything: StandardSchema<Parcel> = {
  '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value: value as Parcel }) },
};
const Echo = protocol('echo', { echo: ask<Parcel, Parcel>() });
const echo = actor(Echo, { module: 'file:///echo.js', on: { echo: (_ctx, value) => value } });
const Desk = protocol('desk', {
  take: ask(anything),
  give: ask(undefined, anything),
  deny: ask<void, void, { no: Parcel }>(undefined, undefined, refusals()),
  follow: stream<void, Parcel>(),
});
const desk = durable(Desk, {
  on: {
    take: (_ctx, arrived) => deliver(arrived),
    give: () => parcel,
    deny() {
      throw refuse(Desk, 'no', parcel);
    },
    async *follow() {
      yield await Promise.resolve(parcel);
    },
  },
});
const Items = collection<Parcel>('items');
const folder = mkdtempSync(join(tmpdir(), 'values-'));
const nodes: ClusterManager[] = [];
const httpServer = createServer();
let server: PostgresServer | undefined;

type StoreOptions = NonNullable<Parameters<ClusterManager['entities']>[1]>;

/** Each write stops its entity, so the next read loads the value from the store. */
function addStore(
  node: ClusterManager,
  store: (typeof stores)[number],
  options: Pick<StoreOptions, 'store' | 'stateLoss'>,
): void {
  const name = store.replace(' ', '-').toLowerCase();
  const hosting = { ...options, shards: 1 };
  const Box = protocol(name, {
    write: ask<'state' | 'item' | 'outbox' | 'reminder'>(),
    read: ask<'state' | 'item', Parcel | undefined>(),
    give: ask<void, Parcel>(),
    take: tell<Parcel>(),
  });
  const box = durable(Box, {
    state: () => ({ parcel: { value: 0 } as Parcel }),
    on: {
      write(ctx, route) {
        if (route === 'state') ctx.state.parcel = parcel;
        else if (route === 'item') ctx.collection(Items).put('last', parcel);
        else if (route === 'outbox') ctx.outbox(Box, 'receiver').tell.take(parcel);
        else ctx.remind('take', { afterMs: 1 }, message('take', parcel));
        ctx.stop();
      },
      read: async (ctx, route) =>
        route === 'item' ? await ctx.collection(Items).get('last') : ctx.state.parcel,
      give: (ctx) => (ctx.stop(), parcel),
      take: (_ctx, arrived) => deliver(arrived),
    },
  });
  const Log = protocol(`${name}-log`, { write: ask(), read: ask<void, Parcel>() });
  const log = durable(Log, {
    state: (): Parcel => ({ value: 0 }),
    apply: (_state, event: Parcel) => event,
    on: { write: (ctx) => (ctx.record(parcel), ctx.stop()), read: (ctx) => ctx.state },
  });
  const Run = protocol(`${name}-run`, { run: ask<Parcel | 'step' | 'result', Parcel | undefined>() });
  const flow = workflow(Run, async (run, input) => {
    if (input === 'result') return parcel;
    deliver(input === 'step' ? await run.step('make', () => parcel, { retry: { max: 0 } }) : input);
    return undefined;
  });
  const [boxes, logs] = [node.entities(box, hosting), node.entities(log, hosting)];
  const runs = workflows(node, flow, hosting);
  const add = (route: (typeof storedRoutes)[number], send: () => Promise<Parcel | undefined>): unknown =>
    routes.set(`${route} in ${store}`, send);
  const one = boxes.get('one');
  for (const route of ['state', 'item'] as const)
    add(route, () => one.ask.write(route).then(() => reusing(one.ask.read(route))));
  for (const route of ['outbox', 'reminder'] as const)
    add(route, () => delivered(() => one.ask.write(route)));
  add('event', async () => {
    const fresh = logs.get(nextId());
    await fresh.ask.write();
    return fresh.ask.read();
  });
  add('stored reply', async () => {
    const key = nextId();
    await reliable(one).ask.give(undefined, { key });
    parcel = { value: 'The handler has run again.' };
    return reliable(one).ask.give(undefined, { key });
  });
  add('input', () => delivered(() => runs.get(nextId()).run(parcel)));
  add('step', () => delivered(() => runs.get(nextId()).run('step')));
  add('result', () => runs.get(nextId()).run('result'));
}

async function addMessageRoutes(
  place: (typeof places)[number],
  caller: ClusterManager,
  owner: ClusterManager,
): Promise<void> {
  const ref = caller.entities(Desk).get('one');
  const add = (route: (typeof messageRoutes)[number], send: () => Promise<Parcel>): unknown =>
    routes.set(`a ${place} ${route}`, send);
  // The first message waits for its route, and may be copied later.
  await ref.ask.give();
  add('payload', () => delivered(() => reusing(ref.ask.take(parcel))));
  add('reply', () => ref.ask.give());
  add('refusal', () =>
    ref.ask.deny().then(
      () => expect.unreachable(),
      (error: ActorError) =>
        error.code === 'ACTOR_REFUSED' ? (error.details as unknown as Parcel) : Promise.reject(error),
    ),
  );
  add('stream', async () => {
    for await (const arrived of ref.stream.follow()) return arrived;
    return expect.unreachable();
  });
  const news = topic<Parcel>(place);
  const subscription = caller.subscribe(news);
  void (async () => {
    for await (const arrived of subscription) deliver(arrived);
  })();
  await subscription.ready;
  add('topic', () =>
    delivered(() => {
      if (reusing(owner.publish(news, parcel)) === 'dropped') throw new Error('ACTOR_NOT_SERIALIZABLE');
    }),
  );
}

/** A real thread can't load the sources of the packages. A simulated one clones the same frames. */
function addThread(): void {
  const world = new TestSystem();
  const threads = new SimulatedThreads(world.simulation.runtime('thread'), echo as unknown as Actor);
  Object.assign(world.runtime, { threads });
  const { ask: asks } = world.system.spawn(pool(echo, { threads: 1, policy: 'round-robin' }));
  // The value has to wait behind another message.
  routes.set('a thread', async () => {
    const replies = reusing(Promise.allSettled([asks.echo({ value: 0 }), asks.echo(parcel)]));
    const [, reply] = await world.value(replies);
    if (reply.status === 'rejected') throw reply.reason;
    return reply.value;
  });
}

beforeAll(async () => {
  const transport = memory({ fabric: memoryFabric() });
  const start = async (clusterName: string, nodeName: string, more = {}): Promise<ClusterManager> => {
    const timing = { askTimeoutMs: 120_000, leaseMs: 120_000, stallTimeoutMs: 120_000 };
    const node = new ClusterManager({
      clusterName,
      nodeName,
      transport,
      logger: silentLogger,
      ...timing,
      ...more,
    });
    nodes.push(node);
    await node.start();
    return node;
  };
  const local = { stateLoss: 'accepted' } as const;
  const one = await start('messages', 'one');
  const two = await start('messages', 'two', { joinAddresses: [one.address] });
  const desks = one.entities(desk, { store: memoryStateStore(), ...local, shards: 1 });
  await addMessageRoutes('local', one, one);
  await addMessageRoutes('remote', two, one);
  addThread();

  const web = gateway({ authenticate: () => ({ subject: 'ada' }) });
  web.expose(Desk, { messages: ['give'], to: () => desks.get('one') });
  web.attach(httpServer);
  await Promise.all([one.open(web), once(httpServer.listen(0, '127.0.0.1'), 'listening')]);
  const url = `http://127.0.0.1:${(httpServer.address() as AddressInfo).port}/actors`;
  const client = fetchClient({ url, token: 'ada', askTimeoutMs: 120_000 }).ref<typeof Desk>('desk', 'one');
  routes.set('a client', () => client.ask.give());

  const singleNode = await start('stores', 'one', { consensus: raft({ storage: memoryStorage() }) });
  await vi.waitUntil(() => singleNode.health().ready, { timeout: 120_000 });
  addStore(singleNode, 'memory', { store: memoryStateStore(), ...local });
  addStore(singleNode, 'Raft', { store: replicatedState() });
  addStore(singleNode, 'LMDB', { store: lmdbStateStore({ dir: folder }), ...local });
  addStore(singleNode, 'fake PostgreSQL', { store: fakePostgres().state });
  if (!hasPostgres) return;
  server = new PostgresServer();
  await server.start();
  addStore(singleNode, 'PostgreSQL', {
    store: postgres({ connectionString: server.connectionString }).state,
  });
});

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.stop()));
  httpServer.close();
  httpServer.closeAllConnections();
  await server?.remove();
  rmSync(folder, { recursive: true });
});

/** Returns what arrives, or `rejected` if the route rejects the value as not serializable. */
async function outcomeOf(route: string, value: unknown): Promise<unknown> {
  parcel = { value };
  try {
    return toComparable(await (routes.get(route) ?? expect.unreachable())());
  } catch (error) {
    for (let one = error; one instanceof Error; one = one.cause)
      if (
        isActorError(one, 'ACTOR_NOT_SERIALIZABLE') ||
        /ACTOR_NOT_SERIALIZABLE|can't be stored/.test(one.message)
      )
        return 'rejected';
    throw error;
  }
}

describe.for(routeNames)('%s', (route) => {
  const isUnavailable = route.endsWith('in PostgreSQL') && !hasPostgres;

  test.skipIf(isUnavailable)(
    'a value arrives or is rejected as the rule says, whichever realm created it',
    async () => {
      const property = fc.asyncProperty(valueSource, fc.boolean(), async (source, isForeign) => {
        const expected = expectedAt(destinationOf(route), { value: inThisRealm(source) });
        // Refusal details have a small limit of their own.
        fc.pre(
          !route.endsWith('refusal') ||
            JSON.stringify(expected, (_, one: unknown) => (typeof one === 'bigint' ? 0 : one)).length < 8_000,
        );
        deepStrictEqual(
          await outcomeOf(route, isForeign ? inOtherRealm(source) : inThisRealm(source)),
          expected,
        );
      });
      const examples = fixedSources.map((source): [string, boolean] => [source, false]);
      await fc.assert(property, { seed: 143, numRuns: examples.length + 30, examples, endOnFailure: true });
    },
  );

  test.skipIf(isUnavailable || /(Raft|LMDB|fake PostgreSQL)$/.test(route))(
    'a structure that sharing makes huge is rejected',
    async () => {
      for (const create of Object.values(hugeValues))
        expect(await outcomeOf(route, create())).toBe('rejected');
    },
  );
});
