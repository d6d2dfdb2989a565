// Tests workflow callers of release 7561df54 against runs that the current engine owns, and the reverse. Both engines run on the current
// cluster package, in virtual time.

import { ClusterManager } from '@actor/cluster';
import { ask, memoryStateStore, protocol, silentLogger, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import * as currentEngine from '@actor/workflow';
import { describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../packages/testkit/test/simulated-time.ts';
import { releasedEngines } from './workflow-engines.ts';

const releasedEngine = releasedEngines['7561df54'];

const Job = protocol('job', {
  run: ask<string, unknown>(),
  note: tell<string>(),
  price: ask<string, number>(),
});

/** Starts one node that owns all runs, and another that only calls them. */
async function startCallerAndOwner(
  caller: typeof currentEngine,
  owner: typeof currentEngine,
  keepMs?: number,
) {
  const [simulation, fabric] = [new Simulation(), memoryFabric()];
  const { settle } = simulatedTime(() => simulation, { withinMs: 600_000 });
  const node = (nodeName: string, port: number, joinAddresses: string[]): ClusterManager =>
    new ClusterManager({
      clusterName: 'test',
      nodeName,
      port,
      joinAddresses,
      logger: silentLogger,
      runtime: simulation.runtime(nodeName),
      transport: memory({ fabric }),
    });
  const log: string[] = [];
  const code = owner.workflow(Job, async (run, input) => {
    await run.step('pay', () => log.push(`pay ${input}`), { undo: () => log.push(`refund ${input}`) });
    if (input === 'sleeps') await run.sleep('long', 70_000);
    if (input !== 'talks') return `did ${input}`;
    const { payload } = await run.until('note');
    (await run.until('price')).reply(7);
    return payload;
  });
  const [a, b] = [node('a', 7_001, []), node('b', 7_002, ['127.0.0.1:7001'])];
  owner.workflows(a, code, { store: memoryStateStore(), stateLoss: 'accepted', shards: 1, keepMs });
  const runs = caller.workflows(b, Job);
  await settle(a.start());
  await settle(b.start());
  return { runs, log, settle, advance: (ms: number) => simulation.advance(ms) };
}

describe.each([
  ['a released caller with a current owner', releasedEngine, currentEngine],
  ['a current caller with a released owner', currentEngine, releasedEngine],
])('%s', (_, caller, owner) => {
  test('the caller can wait for a workflow result beyond one ask timeout, and can send messages to a run', async () => {
    const { runs, log, settle } = await startCallerAndOwner(caller, owner);
    expect(await settle(runs.get('1').run('sleeps', { timeoutMs: 100_000 }))).toBe('did sleeps');
    await expect(settle(runs.get('1').start('other'))).rejects.toMatchObject({ code: 'WORKFLOW_ID_TAKEN' });
    const two = runs.get('2');
    await settle(two.start('talks'));
    await settle(two.tell.note('hello'));
    expect([await settle(two.ask.price('')), await settle(two.result())]).toEqual([7, 'hello']);
    await expect(settle(two.tell.note('late'))).rejects.toMatchObject({ code: 'WORKFLOW_ENDED' });
    expect([log, await settle(runs.count())]).toEqual([['pay sleeps', 'pay talks'], 2]);
  });

  test('the caller can start a batch idempotently, cancel one of its runs and set a schedule', async () => {
    const { runs, log, settle, advance } = await startCallerAndOwner(caller, owner);
    const startAll = () => settle(runs.startAll(['short', 'sleeps'], { key: 'k' }));
    const [short = '', sleeps = ''] = await startAll();
    expect([await startAll(), await settle(runs.get(short).result())]).toEqual([
      [short, sleeps],
      'did short',
    ]);
    await settle(runs.get(sleeps).cancel());
    await expect(settle(runs.get(sleeps).result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    await settle(runs.get('s').every({ cron: '* * * * *' }, 'tick'));
    await advance(60_000);
    expect(log).toEqual(['pay short', 'pay sleeps', 'refund sleeps', 'pay tick']);
  });

  test('the caller can reuse a run id after keepMs has passed', async () => {
    const { runs, settle, advance } = await startCallerAndOwner(caller, owner, 1_000);
    // No run expires in the first minute after its node has gained the shard.
    await advance(60_000);
    const one = runs.get('1');
    await settle(one.run('first'));
    await advance(2_000);
    await settle(one.tell.note('early'));
    await settle(one.start('talks'));
    await settle(one.ask.price(''));
    expect(await settle(one.result())).toBe('early');
  });
});

test('run() from a released caller executes once on a current owner, even with keepMs set to 1', async () => {
  const { runs, log, settle } = await startCallerAndOwner(releasedEngine, currentEngine, 1);
  expect([await settle(runs.get('1').run('x')), log]).toEqual(['did x', ['pay x']]);
});

test('start() with replace and delete() reject and leave the run unchanged if its owner runs an older release', async () => {
  const { runs, settle } = await startCallerAndOwner(currentEngine, releasedEngine);
  const [one, options] = [runs.get('1'), { timeoutMs: 1_000 }];
  expect(await settle(one.start('x'))).toMatchObject({ started: undefined });
  await expect(settle(one.start('y', { ...options, replace: true }))).rejects.toThrow(
    'older version of @actor/workflow',
  );
  await expect(settle(one.delete(options))).rejects.toThrow('older version of @actor/workflow');
  expect(await settle(one.result())).toBe('did x');
});

test("an owner with an older release never accepts a user's call without the user, and a watch stays pending", async () => {
  const { runs, log, settle, advance } = await startCallerAndOwner(currentEngine, releasedEngine);
  const [one, options] = [runs.get('1'), { timeoutMs: 1_000, subject: 'ada' }];
  await expect(settle(one.start('talks', options))).rejects.toThrow('older version of @actor/workflow');
  expect(log).toEqual([]);
  await settle(one.start('talks'));
  await expect(settle(one.tell.note('hi', options))).rejects.toThrow('older version of @actor/workflow');
  const watched = one.watch();
  const unsubscribe = watched.subscribe(() => {});
  await advance(10_000);
  expect(watched.current.status).toBe('pending');
  unsubscribe();
  await expect(settle(watched.get())).rejects.toMatchObject({ code: 'ACTOR_UNKNOWN_MESSAGE' });
  expect(await settle(one.status())).toMatchObject({ state: 'waiting', step: 'note' });
});
