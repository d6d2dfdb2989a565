// Tests that values arrive unchanged on every path: one node, two nodes, a thread, and each store.

import { deepStrictEqual } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { actor, ask, durable, FeedSource, memoryStateStore, pool, protocol, silentLogger } from '@actor/core';
import { postgres } from '@actor/postgres';
import { memoryStorage, raft } from '@actor/raft';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { fakePostgres } from '@actor/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { toComparable, inOtherRealm, inThisRealm, overwriteBytes, valueSource } from './values.ts';

const Echo = protocol('echo', { echo: ask<unknown, unknown>() });
const echoUrl = new URL('echo-actor.mjs', import.meta.url).href;
const echo = actor(Echo, { module: echoUrl, on: { echo: (_ctx, value) => value } });

/** Sends the value, calls `onSent` as soon as the sender may change it, and returns what arrives. */
type RoundTrip = (value: unknown, onSent: () => void) => Promise<unknown>;

const stores = ['memory', 'Raft', 'LMDB', 'fake PostgreSQL', 'PostgreSQL'] as const;
const paths = ['one node', 'another node', 'a thread', ...stores] as const;
const roundTrips = new Map<(typeof paths)[number], RoundTrip>();
const folder = mkdtempSync(join(tmpdir(), 'values-'));
const nodes: ClusterManager[] = [];
let server: PostgresServer | undefined;

type StoreOptions = Parameters<ClusterManager['entities']>[1];

/** Returns a round trip through a store. The entity stops after saving, so the next read loads the value from the store. */
function throughStore(node: ClusterManager, kind: string, options: StoreOptions): RoundTrip {
  const Box = protocol(kind, {
    put: ask<{ value: unknown }>(),
    get: ask<void, unknown>(),
  });
  let starts = 0;
  const box = durable(Box, {
    state: (): { value?: unknown } => ({}),
    onStart: () => void (starts += 1),
    on: {
      put(ctx, { value }) {
        ctx.state.value = value;
        // The store has its own copy of the bytes.
        ctx.afterCommit(() => overwriteBytes(value));
        ctx.stop();
      },
      get: (ctx) => ctx.state.value,
    },
  });
  const one = node.entities(box, { ...options, shards: 1 }).get('one');
  return async (value, onSent) => {
    const put = one.ask.put({ value });
    onSent();
    await put;
    const before = starts;
    const loaded = await one.ask.get();
    expect(starts).toBe(before + 1);
    return loaded;
  };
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
  const local = { stateLoss: 'accepted' } as const;
  roundTrips.set('memory', throughStore(singleNode, 'memory', { store: memoryStateStore(), ...local }));
  roundTrips.set('Raft', throughStore(singleNode, 'raft', { store: replicatedState() }));
  roundTrips.set(
    'LMDB',
    throughStore(singleNode, 'lmdb', { store: lmdbStateStore({ dir: folder }), ...local }),
  );
  roundTrips.set('fake PostgreSQL', throughStore(singleNode, 'fake', { store: fakePostgres().state }));
  if (!hasPostgres) return;
  server = new PostgresServer();
  await server.start();
  const { state } = postgres({ connectionString: server.connectionString });
  roundTrips.set('PostgreSQL', throughStore(singleNode, 'postgres', { store: state }));
});

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.stop()));
  await server?.remove();
  rmSync(folder, { recursive: true });
});

const roundTripThrough = (path: (typeof paths)[number]): RoundTrip =>
  roundTrips.get(path) ?? expect.unreachable();
const isUnavailable = (path: string): boolean => path === 'PostgreSQL' && !hasPostgres;

describe.for(paths)('through %s', (path) => {
  test.skipIf(isUnavailable(path))(
    'any supported value arrives unchanged, whichever realm created it',
    async () => {
      const property = fc.asyncProperty(valueSource, fc.boolean(), async (source, isForeign) => {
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
        [{ lines: [new Money()] }, 'state.value.lines[0]', /this Money keeps its content private.*`local`/],
        [{ changes: new FeedSource() }, 'state.value.changes', /this FeedSource .*`local`/],
        [new Map([['done', () => {}]]), 'state.value.get("done")', /it is a function.*`local`/],
        [loop, 'state.value[0]', /it contains itself/],
      ];
      for (const [value, path, why] of cases) {
        await expect(roundTripThrough(store)(value, () => {})).rejects.toMatchObject({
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
