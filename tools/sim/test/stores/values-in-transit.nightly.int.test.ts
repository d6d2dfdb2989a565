// Tests that values arrive unchanged on every path: one node, two nodes, a thread, and each store.

import { deepStrictEqual } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterManager, replicatedState } from '@actor/cluster';
import {
  actor,
  ask,
  collection,
  durable,
  FeedSource,
  memoryStateStore,
  pool,
  protocol,
  silentLogger,
} from '@actor/core';
import { postgres } from '@actor/postgres';
import { memoryStorage, raft } from '@actor/raft';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { fakePostgres } from '@actor/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../../packages/postgres/test/server.int.ts';
import {
  toComparable,
  inOtherRealm,
  inThisRealm,
  overwriteBytes,
  stateSource,
  valueSource,
} from './values.ts';

const Echo = protocol('echo', { echo: ask<unknown, unknown>() });
const echoUrl = new URL('echo-actor.mjs', import.meta.url).href;
const echo = actor(Echo, { module: echoUrl, on: { echo: (_ctx, value) => value } });

/** Sends the value, calls `onSent` as soon as the sender may change it, and returns what arrives. */
type RoundTrip = (value: unknown, onSent: () => void) => Promise<unknown>;

const stores = ['memory', 'Raft', 'LMDB', 'fake PostgreSQL', 'PostgreSQL'] as const;
const places = ['a state', 'an item'] as const;
const paths = [
  'one node',
  'another node',
  'a thread',
  ...stores.flatMap((store) => places.map((place) => `${place} in ${store}`)),
];
const roundTrips = new Map<string, RoundTrip>();
/** Makes the entity of a store save a value that its handler has created, and that has therefore not been converted as a payload. */
const savers = new Map<string, (value: unknown) => Promise<void>>();
const Items = collection<{ value: unknown }>('items');
const folder = mkdtempSync(join(tmpdir(), 'values-'));
const nodes: ClusterManager[] = [];
let server: PostgresServer | undefined;

type StoreOptions = Parameters<ClusterManager['entities']>[1];

/** Adds the round trips through a store. The entity stops after its commit, so the next read loads the value from the store. */
function addStore(node: ClusterManager, store: (typeof stores)[number], options: StoreOptions): void {
  const Box = protocol(store.replace(' ', '-').toLowerCase(), {
    put: ask<{ value: unknown; isItem: boolean }>(),
    putCreated: ask(),
    get: ask<boolean, unknown>(),
  });
  let starts = 0;
  let created: unknown;
  const box = durable(Box, {
    state: (): { value?: unknown } => ({}),
    onStart: () => void (starts += 1),
    on: {
      put(ctx, { value, isItem }) {
        if (isItem) ctx.collection(Items).put('last', { value });
        else ctx.state.value = value;
        // The store has its own copy of the bytes.
        ctx.afterCommit(() => overwriteBytes(value));
        ctx.stop();
      },
      putCreated: (ctx) => void (ctx.state.value = created),
      get: async (ctx, isItem) =>
        isItem ? (await ctx.collection(Items).get('last'))?.value : ctx.state.value,
    },
  });
  const one = node.entities(box, { ...options, shards: 1 }).get('one');
  savers.set(store, (value) => ((created = value), one.ask.putCreated()));
  for (const place of places)
    roundTrips.set(`${place} in ${store}`, async (value, onSent) => {
      const put = one.ask.put({ value, isItem: place === 'an item' });
      onSent();
      await put;
      const before = starts;
      const loaded = await one.ask.get(place === 'an item');
      expect(starts).toBe(before + 1);
      return loaded;
    });
}

beforeAll(async () => {
  const transport = memory({ fabric: memoryFabric() });
  const start = async (clusterName: string, nodeName: string, more = {}): Promise<ClusterManager> => {
    // An expired lease would restart the entities, whose starts are counted.
    const timing = { askTimeoutMs: 120_000, leaseMs: 120_000, stallTimeoutMs: 120_000 };
    const common = { transport, logger: silentLogger, ...timing };
    const node = new ClusterManager({ clusterName, nodeName, ...common, ...more });
    nodes.push(node);
    await node.start();
    return node;
  };
  const one = await start('messages', 'one');
  const two = await start('messages', 'two', { joinAddresses: [one.address] });
  const localEcho = one.system.spawn(echo, { name: 'echo' });
  // Within a node the receiver gets the sender's own object, so the sender must not change it.
  roundTrips.set('one node', (value) => localEcho.ask.echo(value));
  const remoteEcho = two.ref(Echo, `${one.address}/echo`);
  const thread = one.system.spawn(pool(echo, { threads: 1, policy: 'round-robin' }));
  for (const [path, ref] of [
    ['another node', remoteEcho],
    ['a thread', thread],
  ] as const) {
    roundTrips.set(path, async (value, onSent) => {
      // The value has to wait behind another message.
      const answers = Promise.all([ref.ask.echo(0), ref.ask.echo(value)]);
      onSent();
      return (await answers)[1];
    });
  }
  const singleNode = await start('stores', 'one', { consensus: raft({ storage: memoryStorage() }) });
  await vi.waitUntil(() => singleNode.health().ready, { timeout: 120_000 });
  const local = { stateLoss: 'accepted' } as const;
  addStore(singleNode, 'memory', { store: memoryStateStore(), ...local });
  addStore(singleNode, 'Raft', { store: replicatedState() });
  addStore(singleNode, 'LMDB', { store: lmdbStateStore({ dir: folder }), ...local });
  addStore(singleNode, 'fake PostgreSQL', { store: fakePostgres().state });
  if (!hasPostgres) return;
  server = new PostgresServer();
  await server.start();
  const { state } = postgres({ connectionString: server.connectionString });
  addStore(singleNode, 'PostgreSQL', { store: state });
});

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.stop()));
  await server?.remove();
  rmSync(folder, { recursive: true });
});

const roundTripThrough = (path: string): RoundTrip => roundTrips.get(path) ?? expect.unreachable();
const isUnavailable = (path: string): boolean => /(^|in )PostgreSQL/.test(path) && !hasPostgres;

describe.for(paths)('through %s', (path) => {
  test.skipIf(isUnavailable(path))(
    'any supported value arrives unchanged, whichever realm created it',
    async () => {
      const sources = path.startsWith('a state') ? stateSource : valueSource;
      const property = fc.asyncProperty(sources, fc.boolean(), async (source, isForeign) => {
        const value = isForeign ? inOtherRealm(source) : inThisRealm(source);
        const arrived = await roundTripThrough(path)(value, () => overwriteBytes(value));
        deepStrictEqual(toComparable(arrived), toComparable(inThisRealm(source)));
      });
      await fc.assert(property, { numRuns: 60 });
    },
  );
});

describe.for(stores)('%s', (store) => {
  class Money {
    readonly currency = 'EUR';
    readonly #cents = 1_200;
    get cents(): number {
      return this.#cents;
    }
  }

  test.skipIf(isUnavailable(store))(
    'saving a value that would lose data rejects with ACTOR_NOT_SERIALIZABLE and the path of the value',
    async () => {
      const loop: unknown[] = [];
      loop.push(loop);
      const cases: readonly (readonly [value: unknown, path: string, why: RegExp])[] = [
        [{ lines: [new Money()] }, 'state.value.lines[0]', /an instance of Money.*`local`/],
        [{ changes: new FeedSource() }, 'state.value.changes', /an instance of FeedSource.*`local`/],
        [new Map([['done', () => {}]]), 'state.value.get("done")', /it is a function.*`local`/],
        [/a+/, 'state.value', /an instance of RegExp/],
        [loop, 'state.value[0]', /it contains itself/],
      ];
      for (const [value, path, why] of cases) {
        await expect(savers.get(store)?.(value)).rejects.toMatchObject({
          cause: {
            code: 'ACTOR_NOT_SERIALIZABLE',
            details: { path },
            message: expect.stringMatching(why) as string,
          },
        });
      }
    },
  );
});
