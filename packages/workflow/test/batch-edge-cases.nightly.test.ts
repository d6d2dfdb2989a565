import { ClusterManager } from '@actor/cluster';
import { actor, ask, memoryStateStore, protocol, silentLogger, type StandardSchema } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { describe, expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';
import { ids, Job, World } from './world.ts';

const echo = (world: World, ms: number) =>
  workflow(Job, (run, input) => run.step('work', () => world.sleep(ms).then(() => input)));

/** Returns the node that owns each of these runs. */
function nodesOf(world: World, all: readonly string[]) {
  const cluster = world.cluster('a');
  return world.settle(
    Promise.all(all.map(async (id) => await cluster.locate(cluster.entities(Job).get(id)))),
  );
}

describe('a request for a run in a batch', () => {
  test('history() and cancel() reply immediately if the run has ended or has not started', async () => {
    const world = new World();
    const runs = await world.node('a', echo(world, 1_000), { stepsMax: 1 });
    const all = await world.settle(runs.startAll(ids(9)));
    await world.pass(1_500);
    expect(await world.settle(runs.get(all.at(0)!).history(), 100)).toMatchObject({ input: '"0"' });
    expect(await world.settle(runs.get(all.at(8)!).cancel(), 100)).toMatchObject({
      cancelled: 'no reason was given',
    });
  });

  test('result() may be called before startAll(), and resolves while another caller polls the status', async () => {
    const world = new World();
    const runs = await world.node('a', echo(world, 0));
    const run = runs.get('k/batch-0/0');
    const result = run.result();
    await world.pass(100);
    await world.settle(runs.startAll(['x'], { key: 'k' }));
    for (let seconds = 0; seconds < 15; seconds += 1)
      await world.settle(run.status().then(() => world.sleep(1_000)));
    expect(await world.settle(result, 1)).toBe('x');
  });

  test('result() resolves even if a node leaves and the finished batch is deleted soon afterwards', async () => {
    const world = new World({ hasRaft: true });
    const job = echo(world, 800);
    const runs = await world.node('a', job, { keepMs: 100 });
    for (const name of ['b', 'c']) await world.node(name, job, { keepMs: 100 });
    const all = (await world.settle(Promise.all(ids(8).map((key) => runs.startAll(ids(3), { key }))))).flat();
    const nodes = await nodesOf(world, all);
    const results = Promise.all(all.filter((_, at) => nodes[at] !== 'c').map((id) => runs.get(id).result()));
    await world.pass(200);
    await world.stop('c');
    expect(new Set(await world.settle(results, 5_000))).toEqual(new Set(ids(3)));
  });

  test('a run in a batch ignores a cancel request from a run that is not its parent', async () => {
    const [world, signals] = [new World(), [] as AbortSignal[]];
    const job = workflow(Job, (run) =>
      run.step('work', ({ signal }) => world.sleep(1_000 * signals.push(signal))),
    );
    const runs = await world.node('a', job);
    const [id = ''] = await world.settle(runs.startAll(['']));
    const Cancel = protocol('job', { 'workflow-cancel': ask<object, unknown>() });
    await world.settle(
      world.cluster('a').entities(Cancel).get(id).ask['workflow-cancel']({ parentKey: 'other' }),
    );
    expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
  });
});

describe('tells from a plain actor ref to a run in a batch', () => {
  const listener = (world: World, count: number, stepMs: number) =>
    workflow(Job, async (run) => {
      await run.step('work', () => world.sleep(stepMs));
      const notes: string[] = [];
      while (notes.length < count) notes.push((await run.until('note')).payload);
      return notes;
    });

  test('messages to a run stay in order while the run is split off from its batch', async () => {
    const world = new World();
    const runs = await world.node('a', listener(world, 60, 20));
    const [id = ''] = await world.settle(runs.startAll(['']));
    for (const note of ids(60)) {
      world.cluster('a').entities(Job).get(id).tell.note(note);
      await world.pass(0.5);
    }
    expect(await world.settle(runs.get(id).result())).toEqual(ids(60));
  });

  test("tells are not lost when the batch's node crashes", async () => {
    const world = new World({ hasRaft: true });
    const job = listener(world, 1, 2_000);
    const runs = await world.node('a', job);
    for (const name of ['b', 'c']) await world.node(name, job);
    const all = (await world.settle(Promise.all(ids(8).map((key) => runs.startAll(ids(3), { key }))))).flat();
    const entities = world.cluster('a').entities(Job);
    const nodes = await nodesOf(world, all);
    const safe = all.filter((_, at) => nodes[at] !== 'c');
    world.kill('c');
    for (const id of safe) entities.get(id).tell.note('hi');
    expect(await world.settle(Promise.all(safe.map((id) => runs.get(id).result())))).toEqual(
      safe.map(() => ['hi']),
    );
  });
});

describe('startAll', () => {
  // This test uses the real runtime, because a simulated macrotask stays in the ask chain that scheduled it.
  test('an actor may call startAll() even if the started steps ask that actor', async () => {
    const transport = memory({ fabric: memoryFabric() });
    await using cluster = new ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      transport,
      logger: silentLogger,
    });
    await cluster.start();
    let onAsk = (): void => {};
    const asked = new Promise<void>((resolve) => (onAsk = resolve));
    const work = (): Promise<string> => {
      onAsk();
      return boss.ask.task();
    };
    const job = workflow(Job, (run) => run.step('work', work, { retry: { max: 0 } }));
    const runs = workflows(cluster, job, { store: memoryStateStore(), stateLoss: 'accepted' });
    const Boss = protocol('boss', { begin: ask<void, readonly string[]>(), task: ask<void, string>() });
    const begin = () => runs.startAll(['']).then((all) => asked.then(() => all));
    const boss = cluster.system.spawn(actor(Boss, { state: () => ({}), on: { begin, task: () => 'dig' } }));
    const [id = ''] = await boss.ask.begin();
    expect(await runs.get(id).result()).toBe('dig');
  });

  test('startAll() checks the size of each input after its schema has transformed it', async () => {
    const validate = (length: unknown) => ({ value: 'x'.repeat(length as number) });
    const schema: StandardSchema<string> = { '~standard': { version: 1, vendor: 'test', validate } };
    const world = new World();
    const Long = protocol('job', { run: ask<string, number>(schema) });
    const runs = await world.node(
      'a',
      workflow(Long, (_, text) => text.length),
    );
    const start = (lengths: number[]) => world.settle(runs.startAll(lengths as never));
    await expect(start([...new Array(100).fill(1), 200_000])).rejects.toThrow('The input at index 100 has');
    expect(world.writes).toEqual([]);
    const all = await start(new Array(30).fill(50_000));
    expect(await world.settle(runs.get(all.at(29)!).result())).toBe(50_000);
  });
});

test('a batch with a higher priority overtakes waiting batches', async () => {
  const [world, order] = [new World(), [] as string[]];
  const job = workflow(Job, (run, input) =>
    run.step('work', () => world.sleep(10).then(() => order.push(input)), { priority: Number(input) }),
  );
  const runs = await world.node('a', job, { stepsMax: 10 });
  await world.settle(runs.startAll(Array.from({ length: 800 }, () => '0')));
  await world.settle(runs.startAll(['9', '9', '9']));
  await world.until(() => order.length === 803);
  expect(order.lastIndexOf('9')).toBeLessThan(300);
});
