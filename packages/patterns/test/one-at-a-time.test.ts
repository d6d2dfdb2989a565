import { defineApp } from '@actor/cluster';
import { ask, protocol } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { oneAtATime, type RunQueueHandle } from '../src/index.ts';

const Job = protocol('job', { run: ask<string>() });
const Adder = protocol('adder', { run: ask<string[], string[]>() });
const StepAdder = protocol('step-adder', { run: ask<string, string>() });

function setUp(waitingMax?: number) {
  const log: string[] = [];
  const Queue = oneAtATime('queue', { workflow: Job, by: () => 'key', waitingMax });
  const job = workflow(Job, async (run, text) => {
    await run.sleep('work', text === 'slow' ? 120_000 : 3_000);
    if (text === 'split') for (const part of 'xy') await Queue.add(run, part);
    if (text === 'delegate') await run.child('adder', Adder, ['x', 'y']);
    await run.step('log', () => void log.push([text, run.startedBy].join(' ').trim()));
  });
  const adder = workflow(Adder, (run, texts) =>
    Promise.all(texts.map((text) => Queue.add(run, text, { subject: text === 'b' ? 'bob' : undefined }))),
  );
  const stepAdder = workflow(StepAdder, (run, text, queue: RunQueueHandle<string>) =>
    run.step('add', () => queue.add(text), { retry: { max: 20 } }),
  );
  const host = defineApp((cluster) => ({
    stepAdders: workflows(cluster, stepAdder, { args: () => Queue.connect(cluster) }),
    queue: Queue.host(cluster),
    jobs: workflows(cluster, job),
    adders: workflows(cluster, adder),
  }));
  return { log, options: { host, standalone: true } };
}

test('a workflow adds inputs once and in order, through a full queue and a crash, for the subjects that it states', () => {
  const { log, options } = setUp(2);
  const texts = [...'abcdefghi'];
  return testCluster(options, async (sim) => {
    await sim.app.adders.get('1').start(texts, { subject: 'clerk' });
    await sim.sleep(1_000);
    expect((await sim.app.queue.status('key').get()).waiting).toBe(2);
    await sim.crash();
    const runIds = await sim.app.adders.get('1').result({ timeoutMs: 300_000 });
    await sim.app.jobs.get(runIds.at(-1) ?? '').result();
    expect(log).toEqual(texts.with(1, 'b bob'));
  });
});

test.each(['split', 'delegate'])('a run adds to its own full queue without a deadlock (%s)', (first) => {
  const { log, options } = setUp(1);
  return testCluster(options, async ({ app, sleep }) => {
    for (const text of [first, 'a']) await app.queue.add(text);
    await sleep(25_000);
    expect(log).toEqual([first, 'a', 'x', 'y']);
  });
});

test('a full queue is no final failure of a step that adds through the handle', () => {
  const { log, options } = setUp(1);
  return testCluster({ ...options, expectedErrors: [/is full/] }, async ({ app }) => {
    for (const text of ['slow', 'a']) await app.queue.add(text);
    await app.jobs.get(await app.stepAdders.get('1').run('b', { timeoutMs: 300_000 })).result();
    expect(log).toEqual(['slow', 'a', 'b']);
  });
});

test('a run that waits for a full queue can be cancelled', () =>
  testCluster(setUp(1).options, async ({ app, sleep }) => {
    for (const text of ['slow', 'a']) await app.queue.add(text);
    await app.adders.get('x/1').start(['b']);
    await sleep(20_000);
    expect((await app.queue.status('key').get()).waiting).toBe(1);
    await app.adders.get('x/1').cancel();
    await sleep(61_000);
    expect((await app.adders.get('x/1').status()).state).toBe('cancelled');
  }));

test('list() pages through the inputs that still wait', () =>
  testCluster(setUp().options, async ({ app: { queue }, now }) => {
    const ids: string[] = [];
    for (const text of 'abcde') ids.push(await queue.add(text, { subject: `user ${text}` }));
    await queue.cancel(ids[2] ?? '');
    const first = await queue.list('key', { limit: 2 });
    expect(first.items).toMatchObject([{ runId: ids[1], input: 'b', subject: 'user b' }, { input: 'd' }]);
    expect(now() - (first.items[0]?.addedMs ?? 0)).toBeLessThan(1_000);
    expect(await queue.list('key', { after: first.next })).toMatchObject({
      items: [{ input: 'e' }],
      next: undefined,
    });
    await queue.clear('key');
    for (const key of ['key', 'unused']) expect((await queue.list(key)).items).toEqual([]);
    await expect(queue.list('key', { after: 'b' })).rejects.toThrow(/after must be a result of add/);
  }));
