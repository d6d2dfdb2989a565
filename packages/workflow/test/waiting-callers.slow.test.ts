import { ActorError, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { addReceipt, type Receipt } from '../src/history/receipts.ts';
import { workflow } from '../src/index.ts';
import { runMessages, type RunRef } from '../src/handle/messages.ts';
import { RemoteRunHandle } from '../src/handle/run-handle.ts';
import { ids, Job, World } from './world.ts';

test('each ask is consumed once and answered, even if the replies exceed what a run can store', async () => {
  const [world, taken] = [new World(), [] as string[]];
  const job = workflow(Job, async (run) => {
    await run.step('open', () => world.sleep(1_000));
    for (;;) {
      const { payload, reply } = await run.until('price');
      taken.push(payload);
      reply(payload.repeat(40_000) as never);
    }
  });
  const one = (await world.node('a', job)).get('7');
  await world.settle(one.start(''));
  const replies = await world.settle(Promise.all(ids(5).map((key) => one.ask.price(key, { key }))));
  expect(replies.map((reply) => String(reply)[0])).toEqual(ids(5));
  await expect(world.settle(one.ask.price('0', { key: '0' }))).rejects.toMatchObject({
    code: 'WORKFLOW_DELETED',
  });
  expect(taken).toEqual(ids(5));
});

test('the deduplication key of an unanswered ask is never evicted by later messages', () => {
  const receipts: Receipt[] = [];
  addReceipt({ receipts }, { name: 'price', key: 'open', isOpen: true });
  for (const key of ids(1_010)) addReceipt({ receipts }, { name: 'note', key });
  expect([receipts.length, receipts[0]?.key, receipts[1]?.key]).toEqual([1_001, 'open', '10']);
});

/** Starts a run that lists the notes it consumes, and starts a new round every 100 notes. */
async function startNoteTaker(world: World) {
  const taken = new Map<string, string>();
  const job = workflow(Job, async (run) => {
    const notes: string[] = [];
    while (notes.length < 100) notes.push((await run.until('note')).payload);
    await run.step('list', ({ key }) => notes.forEach((note, at) => taken.set(`${key} ${at}`, note)));
    return run.again('');
  });
  const one = (await world.node('a', job)).get('7');
  await world.settle(one.start(''));
  return { one, countOf: (note: string) => [...taken.values()].filter((other) => other === note).length };
}

test('the retry of a message whose key was evicted is rejected, and not consumed again', async () => {
  const world = new World();
  const { one, countOf } = await startNoteTaker(world);
  const { ask } = world.cluster('a').entities(protocol('job', runMessages)).get('7');
  let attempts = 0;
  // The reply to the first attempt is lost, and other messages arrive before the retry.
  const send: (typeof ask)['workflow-send'] = async (request, options) => {
    const reply = await ask['workflow-send'](request, options);
    if ((attempts += 1) > 1) return reply;
    for (const _ of ids(11)) await Promise.all(ids(100).map(() => one.tell.note('other')));
    throw new ActorError('ACTOR_ASK_TIMEOUT', 'The reply was lost.');
  };
  const ref = { ask: { 'workflow-send': send } } as RunRef;
  const { tell } = new RemoteRunHandle(
    '7',
    ref,
    Job,
    world.simulation.runtime('caller'),
  ) as unknown as typeof one;
  await expect(world.settle(tell.note('pay'))).rejects.toMatchObject({ code: 'WORKFLOW_DELETED' });
  expect(countOf('pay')).toBe(1);
});

test('a repeated ask gets its reply after the run was deleted', async () => {
  const world = new World();
  const job = workflow(Job, async (run) => (await run.until('price')).reply(7));
  const one = (await world.node('a', job, { keepMs: 0 })).get('7');
  await world.settle(one.start(''));
  expect(await world.settle(one.ask.price('', { key: 'k' }))).toBe(7);
  await world.pass(1_000);
  expect(await world.settle(one.ask.price('', { key: 'k' }))).toBe(7);
});

test('inspect() shows no slow ask and no backlog while callers wait for a result, a reply or a replacement', async () => {
  const world = new World();
  const job = workflow(Job, async (run) => {
    await run.step('slow', () => world.sleep(20_000));
    (await run.until('price')).reply(7);
  });
  const runs = await world.node('a', job);
  for (const id of '12') await world.settle(runs.get(id).start(''));
  const calls = Promise.allSettled([
    runs.get('1').result(),
    runs.get('1').ask.price(''),
    runs.get('2').start('', { replace: true }),
  ]);
  await world.pass(15_000);
  expect(world.cluster('a').inspect()).toMatchObject({ asks: [], mailboxes: [], longRuns: [] });
  await world.settle(calls);
});

test('callers that wait for a sleeping run cause no failed asks and no dead letters', async () => {
  const world = new World();
  const job = workflow(Job, async (run) => {
    await run.sleep('long', 70_000);
    (await run.until('price')).reply(7);
    return 'woke';
  });
  const one = (await world.node('a', job)).get('7');
  const patient = { timeoutMs: Infinity };
  const waiting = Promise.all([one.run('', patient), one.result(patient), one.ask.price('', patient)]);
  const fromMs = world.nowMs;
  await expect(world.settle(one.result({ timeoutMs: 3_000 }))).rejects.toMatchObject({
    code: 'ACTOR_ASK_TIMEOUT',
  });
  expect(world.nowMs - fromMs).toBeCloseTo(3_000, -1);
  expect(await world.settle(waiting)).toEqual(['woke', 'woke', 7]);
  // An ask that has timed out is discarded as a dead letter.
  expect(world.cluster('a').system.stats().deadLettered).toBe(0);
  expect(world.loads).toEqual(['job/7']);
});

test('queued jobs start in order even if the workflow awaits an ordinary promise before its concurrency-limited step', async () => {
  const [world, done] = [new World(), [] as string[]];
  const job = workflow(Job, async (run, input) => {
    await world.sleep(20);
    await run.step('sync', () => world.sleep(11_000).then(() => done.push(input)), {
      limit: { name: 'crm', atOnce: 1 },
    });
  });
  const runs = await world.node('a', job);
  for (const id of ids(6)) await world.settle(runs.get(id).start(id));
  await world.until(() => done.length === 2);
  await world.pass(1_000);
  // Only the job at the head of the queue is loaded again.
  expect(world.loads.filter((key) => key === 'job/5')).toHaveLength(1);
  expect(done).toEqual(ids(2));
});

test('a message that arrives just after its run was deleted is rejected instead of being stored for a later run', async () => {
  const world = new World();
  const job = workflow(Job, () => {});
  const one = (await world.node('a', job, { keepMs: 0 })).get('7');
  await world.settle(one.run(''));
  await world.pass(1_000);
  await expect(world.settle(one.tell.note('late'))).rejects.toMatchObject({ code: 'WORKFLOW_ENDED' });
});

test.each([
  [10, ['workflow-start']],
  [3_000, ['workflow-start', 'workflow-result']],
])(
  'run() needs a separate request for the result only if the run is slow (a run of %i ms sends %j)',
  async (stepMs, expected) => {
    const [world, sent] = [new World(), new Set<string>()];
    world.interceptors = [{ handle: ({ name }, next) => (sent.add(name), next()) }];
    const job = workflow(Job, (run) => run.step('work', () => world.sleep(stepMs).then(() => 'done')));
    const runs = await world.node('a', job);
    expect(await world.settle(runs.get('7').run(''))).toBe('done');
    expect([...sent].filter((name) => name.startsWith('workflow-'))).toEqual(expected);
  },
);
