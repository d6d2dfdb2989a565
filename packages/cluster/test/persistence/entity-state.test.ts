import { expect, test } from 'vitest';
import { ActorError, silentLogger, type StateStore } from '@actor/core';
import { type Fence } from '@actor/core/plugin';
import { applyChange, RememberedIds } from '../../src/entity-engine/entities/remembered-ids.ts';
import { TestEntity, newStore, owners, settle, simulation, statesIn } from './state-helpers.ts';

const unknownOutcomeError = (): ActorError => new ActorError('ACTOR_NO_QUORUM', 'The outcome is unknown.');

/** A store that records the fence of each write, and fails on demand. */
class Store implements StateStore {
  readonly scope = 'node';
  readonly valueMaxBytes = 1_000;
  readonly saved: Fence[] = [];
  failures: Error[] = [];
  isSilent = false;

  start = (): Promise<void> => Promise.resolve();
  stop = (): Promise<void> => Promise.resolve();
  [Symbol.asyncDispose] = (): Promise<void> => Promise.resolve();
  load = () =>
    Promise.resolve({ fence: { epoch: 1, version: 3 }, value: undefined, events: [] as Uint8Array[] });
  read = this.load;
  save = async (_key: string, _value: Uint8Array, fence: Fence): Promise<void> => {
    this.saved.push(fence);
    if (this.isSilent) await new Promise(() => {});
    const failure = this.failures.shift();
    if (failure !== undefined) throw failure;
  };
  append = this.save;
  delete = (): Promise<void> => Promise.resolve();
}

async function loaded(): Promise<{ store: Store; kept: TestEntity; versions: () => number[] }> {
  const store = new Store();
  const kept = new TestEntity(await statesIn(store).load('one', 2));
  return { store, kept, versions: () => store.saved.map(({ version }) => version) };
}

test('each write has the next version and the epoch of its owner', async () => {
  const { store, kept } = await loaded();
  await Promise.all([kept.save(), kept.save()]);
  expect(store.saved).toEqual([
    { epoch: 2, version: 4 },
    { epoch: 2, version: 5 },
  ]);
});

test('a write with an unknown outcome is retried with the same epoch and version until it succeeds', async () => {
  const { store, kept, versions } = await loaded();
  store.failures = [unknownOutcomeError(), new Error('ECONNREFUSED')];
  await settle(kept.save());
  await settle(kept.save());
  expect(versions()).toEqual([4, 4, 4, 5]);
  expect(kept.isLost).toBe(false);
});

test.each([unknownOutcomeError, () => new Error('ECONNREFUSED')])(
  'after a write fails with an unknown outcome, the entity writes nothing until it is reloaded',
  async (failure) => {
    const { store, kept, versions } = await loaded();
    store.failures = Array.from({ length: 6 }, failure);
    const saved = await settle(Promise.allSettled([kept.save(), kept.save()]));
    expect(saved).toMatchObject([
      { reason: { message: failure().message } },
      { reason: { code: 'ACTOR_LEASE_LOST' } },
    ]);
    expect(versions()).toEqual([4, 4, 4, 4, 4, 4]);
    expect(kept.isLost).toBe(true);
  },
);

test('the outcome of a write stays unknown even if the store rejects a retry of it', async () => {
  for (const code of ['ACTOR_STORAGE_UNAVAILABLE', 'ACTOR_STORAGE_FULL'] as const) {
    const { store, kept, versions } = await loaded();
    const refusals = Array.from({ length: 5 }, () => new ActorError(code, 'No.', { outcome: 'none' }));
    store.failures = [unknownOutcomeError(), ...refusals];
    await expect(settle(kept.save())).rejects.toMatchObject({ code, outcome: 'unknown' });
    expect(versions().every((version) => version === 4)).toBe(true);
    expect(kept.isLost).toBe(true);
  }
});

test('a write to a store that never replies times out and is not retried', async () => {
  const { store, kept, versions } = await loaded();
  store.isSilent = true;
  const fromMs = simulation.nowMs;
  await expect(settle(kept.save())).rejects.toMatchObject({ code: 'ACTOR_STORAGE_IO', outcome: 'unknown' });
  expect(simulation.nowMs - fromMs).toBe(10_000);
  expect(versions()).toEqual([4]);
  expect(kept.isLost).toBe(true);
});

test('a write that is rejected for its size changes nothing, and the next write reuses its version', async () => {
  const { store, kept, versions } = await loaded();
  store.failures = [new ActorError('ACTOR_STORAGE_FULL', 'Too large.')];
  await expect(kept.save()).rejects.toMatchObject({ code: 'ACTOR_STORAGE_FULL' });
  await kept.save();
  expect(versions()).toEqual([4, 4]);
  expect(kept.isLost).toBe(false);
});

test('without a consensus, the most recent node to load a state becomes its owner, even if its clock is behind', async () => {
  const states = statesIn(newStore());
  // The first load used a clock that was far ahead.
  const first = new TestEntity(await states.load('one', simulation.nowMs + 2_000_000_000_000));
  await first.save();
  const second = new TestEntity(await states.load('one', undefined));
  await second.save();
  await expect(first.save()).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
  await expect(states.load('one', 7)).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
});

test('the next owner loads the deduplication keys of all events, even across a snapshot', async () => {
  const next = owners(newStore());
  const first = await next();
  const receipts = Array.from({ length: 150 }, (_, number) => `add ${number}`);
  for (const receipt of receipts) await first.record('a', { receipt });
  expect((await next()).receipts).toEqual(receipts);
});

test('a saved state includes earlier events, but not changes made after the call', async () => {
  const next = owners(newStore());
  const first = await next();
  const calls = [first.record('a', { receipt: '1' }), first.save(), first.record('b', { receipt: '2' })];
  first.state.push('later');
  await Promise.all(calls);
  expect(await next()).toMatchObject({ state: ['a', 'b'], receipts: ['1', '2'] });
});

test('an entity with a small state can record any number of large events', async () => {
  const next = owners(newStore({ valueMaxBytes: 10_000 }));
  const first = await next();
  for (let times = 0; times < 20; times += 1) await first.record('a', { note: 'x'.repeat(3_000) });
  await expect(first.record('b', { note: 'x'.repeat(10_000) })).rejects.toMatchObject({
    code: 'ACTOR_STORAGE_FULL',
  });
  await first.record('c');
  expect((await next()).state.join('')).toBe(`${'a'.repeat(20)}c`);
});

test('an entity whose state cannot be serialized can still record events, up to the size limit', async () => {
  const store = newStore({ valueMaxBytes: 10_000 });
  const next = owners(store);
  const first = await next();
  Object.assign(first.state, { 0: () => {} });
  await expect(first.save()).rejects.toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
  for (let times = 0; times < 150; times += 1) await first.record('a');
  await expect(first.record('b', { note: 'x'.repeat(9_000) })).rejects.toMatchObject({
    code: 'ACTOR_NOT_SERIALIZABLE',
  });
  expect((await next()).state).toHaveLength(150);
});

test('a state that can’t be encoded is logged once, before its events reach the size limit', async () => {
  const warnings: unknown[] = [];
  const logger = { ...silentLogger, warn: (details: unknown) => void warnings.push(details) };
  const kept = new TestEntity(await statesIn(newStore(), undefined, logger).load('one', 1));
  Object.assign(kept.state, { 0: () => {} });
  for (let times = 0; times < 100; times += 1) await kept.record('a');
  expect(warnings).toEqual([]);
  for (let times = 0; times < 100; times += 1) await kept.record('a');
  expect(warnings).toEqual([{ err: expect.objectContaining({ code: 'ACTOR_NOT_SERIALIZABLE' }) }]);
});

test('a store that is full of events regains space when snapshots replace them', async () => {
  const first = await owners(newStore({ valueMaxBytes: 10_000, totalMaxBytes: 4_000 }))();
  for (let times = 0; times < 20; times += 1) await first.record('a', { note: 'x'.repeat(1_000) });
  expect(first.state).toHaveLength(20);
});

test('the stored list of active entities stays complete when entities stop and restart concurrently', async () => {
  const states = statesIn(newStore(), { apply: applyChange });
  const open = async (epoch: number): Promise<RememberedIds> =>
    new RememberedIds(await states.load('shard', epoch));
  const first = await open(1);
  const ids = Array.from({ length: 250 }, (_, number) => `user-${number}`);
  await Promise.all(ids.map((id) => first.add(id)));
  // Each entity is passivated, and reactivated before that is stored.
  await Promise.all(ids.flatMap((id) => [first.remove(id), first.add(id)]));
  expect((await open(2)).ids.toSorted()).toEqual(ids.toSorted());
});

test('an event after a saved `undefined` is applied to `undefined`, not to the initial state', async () => {
  const states = statesIn(newStore(), { apply: (state, event) => `${String(state)}, ${String(event)}` });
  const first = await states.load('one', 1);
  first.restore(() => 'new');
  const nothing = { state: undefined, receipts: [] };
  await first.save(nothing);
  await first.record({ event: 'a' }, nothing, () => {});
  expect((await states.load('one', 2)).restore(() => 'new').state).toBe('undefined, a');
});
