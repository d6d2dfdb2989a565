// Tests two application versions with different state versions, in one cluster and across a rollback.

import { type ActorError, ask, durable, memoryStateStore, protocol } from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';

import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
let shards: number;
beforeEach(() => {
  world = new World();
  answered.clear();
  shards = 8;
});
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);

const Auction = protocol('auction', { bid: ask<number, string>() });
const bid = (ctx: { record(event: number): void; state: unknown }): string => {
  ctx.record(1);
  return JSON.stringify(ctx.state);
};
const first = durable(Auction, {
  state: () => ({ bids: 0 }),
  apply: (state, _: number) => void (state.bids += 1),
  on: { bid },
});
/** Version 2, whose state also has a history and whose events are objects. */
const second = durable(Auction, {
  state: () => ({ bids: 0, history: [] as number[] }),
  apply: (state, { amount }: { readonly amount: number }) => {
    state.bids += 1;
    state.history.push(amount);
  },
  migrate: {
    1: {
      state: (old: { readonly bids: number }) => ({ ...old, history: [] as number[] }),
      event: (amount: number) => ({ amount }),
    },
  },
  on: {
    bid(ctx, amount) {
      ctx.record({ amount });
      return JSON.stringify(ctx.state);
    },
  },
});

/** A version without `apply`, which can read only snapshots. */
const withoutApply = durable(Auction, {
  state: () => ({ bids: 0 }),
  on: {
    bid(ctx) {
      ctx.state.bids += 1;
      return JSON.stringify(ctx.state);
    },
  },
});

type AppVersion = typeof first | typeof second | typeof withoutApply;

function host(name: string, version: AppVersion): void {
  world.node(name).entities(version as typeof first, { shards, store: replicatedState() });
}

/** Starts a cluster in which each named node runs the given application version. */
async function startCluster(versions: Readonly<Record<string, AppVersion>>): Promise<void> {
  const names = Object.keys(versions);
  await world.of(names.join(''), {}, Object.fromEntries(names.map((name) => [name, world.withRaft(name)])));
  for (const [name, version] of Object.entries(versions)) {
    host(name, version);
    // The node that reads its store first gets the first shards.
    await world.simulation.runUntil(() => world.node(name).health().ready);
  }
  await world.simulation.advance(3_000);
}

/** Restarts a node with another application version. */
async function redeploy(name: string, version: AppVersion): Promise<void> {
  await settle(world.node(name).stop());
  await world.start(name, world.withRaft(name));
  host(name, version);
  await world.simulation.advance(10_000);
}

const ids = Array.from({ length: 12 }, (_, number) => `${number}`);
/** The number of acknowledged bids, by entity id. */
const answered = new Map<string, number>();

/**
 * Bids once on each entity, and checks that no acknowledged bid is lost. Returns the version that answered,
 * or the error.
 */
async function bidAll(name: string): Promise<readonly string[]> {
  const results: string[] = [];
  for (const id of ids) {
    const auction = world.node(name).entities(Auction).get(id);
    const result = await settle(
      auction.ask.bid(7, { timeoutMs: 5_000 }).catch((error: unknown) => error as ActorError),
    );
    if (typeof result !== 'string') results.push(`${result.code}, retryable: ${result.retryable}`);
    else {
      const { bids, history } = JSON.parse(result) as { bids: number; history?: number[] };
      answered.set(id, (answered.get(id) ?? 0) + 1);
      expect(bids).toBe(answered.get(id));
      results.push(history === undefined ? 'first' : 'second');
    }
  }
  return results;
}

const refused = 'ACTOR_SHARD_MOVING, retryable: true';

test('no ask is rejected during a deployment, even when a node with the newer version crashes', async () => {
  await startCluster({ a: first, b: first, c: first });
  expect(new Set(await bidAll('c'))).toEqual(new Set(['first']));
  await redeploy('a', second);
  expect(new Set(await bidAll('c'))).toEqual(new Set(['first', 'second']));
  await redeploy('b', second);
  const before = await bidAll('c');
  expect(new Set(before)).toEqual(new Set(['first', 'second']));
  world.crash('a');
  await world.simulation.advance(8_000);
  expect(await bidAll('c')).toEqual(before);
  await world.start('a', world.withRaft('a'));
  host('a', second);
  await redeploy('c', second);
  expect(new Set(await bidAll('c'))).toEqual(new Set(['second']));
});

test('a state that is too new for the running application version is rejected until a newer node joins', async () => {
  shards = 1;
  await startCluster({ a: second, b: first, c: first });
  expect(new Set(await bidAll('b'))).toEqual(new Set(['second']));
  world.crash('a');
  await world.simulation.advance(8_000);
  expect(new Set(await bidAll('b'))).toEqual(new Set([refused]));
  // Deleting a state does not require reading it.
  await settle(world.node('b').entities(Auction).delete('0'));
  answered.delete('0');
  expect((await bidAll('b')).slice(0, 2)).toEqual(['first', refused]);
  await world.start('a', world.withRaft('a'));
  host('a', second);
  await world.simulation.advance(3_000);
  expect(new Set(await bidAll('b'))).toEqual(new Set(['second']));
});

test('a rollback loses no data: the newer version finds its states again', async () => {
  await startCluster({ a: second, b: second, c: second });
  await bidAll('a');
  for (const name of 'abc') await redeploy(name, first);
  expect(new Set(await bidAll('a'))).toEqual(new Set([refused]));
  for (const name of 'abc') await redeploy(name, second);
  expect(new Set(await bidAll('a'))).toEqual(new Set(['second']));
});

test('an entity without `apply` refuses to start on recorded events instead of losing them', async () => {
  await startCluster({ a: first, b: first, c: first });
  // The first event is stored as a snapshot, and the second is appended.
  await bidAll('a');
  await bidAll('a');
  for (const name of 'abc') await redeploy(name, withoutApply);
  expect(new Set(await bidAll('a'))).toEqual(new Set(['ACTOR_REMOTE, retryable: false']));
  for (const name of 'abc') await redeploy(name, first);
  expect(new Set(await bidAll('a'))).toEqual(new Set(['first']));
});

test('without a consensus, an entity moves to a node that can read its state, or its messages are rejected', async () => {
  shards = 32;
  const database = memoryStateStore()();
  const store = () => database;
  const open = (name: string, version: AppVersion) =>
    world.node(name).entities(version as typeof first, { shards, store, stateLoss: 'accepted' });
  await world.of('ab');
  open('a', second);
  await world.simulation.advance(1_000);
  expect(new Set(await bidAll('b'))).toEqual(new Set(['second']));
  open('b', first);
  await world.simulation.advance(1_000);
  expect(new Set(await bidAll('b'))).toEqual(new Set(['second']));
  world.crash('a');
  await world.simulation.advance(15_000);
  expect(new Set(await bidAll('b'))).toEqual(new Set([refused]));
  await world.start('a');
  open('a', second);
  await world.simulation.advance(3_000);
  expect(new Set(await bidAll('b'))).toEqual(new Set(['second']));
});
