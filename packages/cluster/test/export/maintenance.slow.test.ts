// Tests that an export or an import in maintenance mode has the stores to itself, whichever nodes join meanwhile.
import { ask, durable, message, protocol, tell } from '@actor/core';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import {
  type ClusterManager,
  type ImportRequest,
  type ImportResult,
  replicatedState,
} from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const counter = durable(protocol('counter', { add: ask(), tick: tell() }), {
  state: () => ({ count: 0 }),
  on: { add: ({ state }) => void (state.count += 1), tick: () => {} },
});
const { settle } = simulatedTime(() => world.simulation);
const failureOf = (promise: Promise<unknown>): Promise<string> =>
  settle(
    promise.then(
      () => 'no failure',
      ({ message }: Error) => message,
    ),
  );

/** The first node is the only voter, and the others join it. */
async function start(name: string, maintenance: boolean, store = replicatedState()): Promise<ClusterManager> {
  const cluster = world.make(name, { ...world.withRaft(name), bootstrapExpect: 1, maintenance });
  cluster.entities(counter, { store, shards: 2 });
  await settle(cluster.start());
  await world.simulation.advance(5_000);
  return cluster;
}

async function visit(maintenance: boolean): Promise<void> {
  await settle((await start('b', maintenance)).leave());
  await world.agree('a');
}

function importCounter(cluster: ClusterManager, position: number): Promise<ImportResult> {
  const text = `{"record":"entity","type":"counter","id":"${position}","state":{"value":{"count":1}}}`;
  return cluster.importBatch({
    ...{ exportId: 'e', digest: 'd', attemptId: 'a', replace: false, isCheck: false },
    lines: [{ number: position, position, text }],
  });
}

test('an export fails if a normal node has joined and left between two pages', async () => {
  const a = await start('a', true);
  for (const position of [1, 2]) await settle(importCounter(a, position));
  const { cursor, isConsistent } = await settle(a.exportPage({ limit: 1 }));
  expect(isConsistent).toBe(true);
  await visit(false);
  expect(await failureOf(a.exportPage({ cursor }))).toContain("This export can't be continued");
  expect(await settle(a.exportPage({}))).toMatchObject({ isConsistent: true });
});

test('an export fails if a normal node joins during its last page', async () => {
  let resolve = (): void => {};
  const hasJoined = new Promise<void>((joined) => (resolve = joined));
  const factory = replicatedState();
  const a = await start('a', true, (context) => {
    const store = factory(context);
    const { snapshot } = store;
    vi.spyOn(store, 'snapshot').mockImplementation(() => hasJoined.then(snapshot));
    return store;
  });
  const page = a.exportPage({});
  await world.start('b', { ...world.withRaft('b'), bootstrapExpect: 1 });
  await world.simulation.advance(500);
  resolve();
  expect(await failureOf(page)).toContain("This export can't be continued");
});

function sendPhase(cluster: ClusterManager, fields: Partial<ImportRequest>): Promise<ImportResult> {
  const request = { exportId: 'e', digest: 'd', attemptId: 'a', replace: false, isCheck: false, lines: [] };
  return cluster.importBatch({ ...request, ...fields });
}

test('a normal node that joins during an import is not ready, and runs no entity even as the only node', async () => {
  const a = await start('a', true);
  await settle(sendPhase(a, { phase: 'begin' }));
  await settle(importCounter(a, 1));
  const b = await start('b', false);
  expect(b.health()).toMatchObject({ ready: false, reasons: [expect.stringContaining('import --abandon')] });
  await settle(a.leave());
  await world.simulation.advance(5_000);
  const counters = b.entities(counter.protocol);
  for (const call of [
    () => counters.get('1').ask.add(),
    () => counters.remind('1', 'soon', { afterMs: 1 }, message('tick')),
    () => counters.delete('1'),
    () => counters.count(),
  ])
    expect(await failureOf(call())).toContain('An import of "counter" is unfinished');
});

test('only the latest attempt of the same command can continue an unfinished import', async () => {
  const a = await start('a', true);
  await settle(sendPhase(a, { phase: 'begin' }));
  for (const other of [{ exportId: 'other' }, { replace: true }, { selection: { type: 'counter' } }])
    expect(await failureOf(sendPhase(a, { phase: 'begin', ...other }))).toContain(
      'exportId e, with no options',
    );
  await settle(sendPhase(a, { phase: 'begin', attemptId: 'later' }));
  for (const phase of ['write', 'sweep', 'end'] as const)
    expect(await failureOf(sendPhase(a, { phase }))).toContain('has taken over');
  await settle(sendPhase(a, { phase: 'end', attemptId: 'later' }));
  expect((await start('b', false)).health().ready).toBe(true);
});

test('the batches of a rehearsal, which have no phase, leave the type open', async () => {
  await settle(importCounter(await start('a', true), 1));
  expect((await start('b', false)).health().ready).toBe(true);
});

test('an import continues after another node in maintenance mode has joined', async () => {
  const a = await start('a', true);
  await settle(importCounter(a, 1));
  await start('b', true);
  expect(await failureOf(importCounter(a, 2))).toBe('no failure');
});

test('a cluster that is partly in maintenance mode names the other nodes, and only those export it', async () => {
  const [a, b] = [await start('a', true), await start('b', false)];
  for (const request of [() => a.exportPage({}), () => importCounter(a, 1), () => importCounter(b, 1)])
    expect(await failureOf(request())).toContain('needs all nodes in maintenance mode, and these are not: b');
  expect(await settle(b.exportPage({}))).toMatchObject({ isConsistent: true });
});
