import { expect, test } from 'vitest';
import { type StepContext, workflow } from '../src/index.ts';
import { pageProtocol } from '../src/worker/page-actor.ts';
import { day, Job, World } from './world.ts';

function mails() {
  const sent: string[] = [];
  const job = workflow(Job, (run, to) => run.step('send', () => (sent.push(to), `sent to ${to}`)));
  return { job, sent };
}

test('delete() removes the data of a run and frees its id', async () => {
  const [world, { job, sent }] = [new World(), mails()];
  const one = (await world.node('a', job, { keepMs: Infinity })).get('7');
  await world.settle(one.run('ann@example.org'));
  await world.settle(one.delete());
  expect(await world.stored('7')).not.toContain('ann@');
  await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_DELETED' });
  await world.settle(one.run('bob@example.org'));
  await world.settle(one.delete());
  await world.jump(180_000);
  expect([sent.length, await world.stored('7')]).toEqual([2, '']);
  await world.settle(one.delete());
});

test('delete() rejects for a run that has not ended', async () => {
  const world = new World();
  const one = (await world.node('a', mails().job)).get('7');
  await world.settle(one.start('ann', { afterMs: day }));
  await expect(world.settle(one.delete())).rejects.toMatchObject({ code: 'WORKFLOW_ACTIVE' });
  expect(await world.settle(one.status())).toMatchObject({ state: 'sleeping' });
});

test('delete() removes a job from its batch, and repeating startAll() does not restart the job', async () => {
  const [world, { job, sent }] = [new World(), mails()];
  const runs = await world.node('a', job, { keepMs: Infinity });
  const startAll = () => world.settle(runs.startAll(['ann@example.org', 'bob@example.org'], { key: 'k' }));
  const [ann = '', bob = ''] = await startAll();
  await world.pass(1_000);
  await expect(world.settle(world.cluster('a').entities(Job).delete(ann))).rejects.toThrow(
    'Call delete() on',
  );
  await world.settle(runs.get(ann).delete());
  expect((await world.stored('k/batch-0')) + (await world.stored(ann))).not.toContain('ann@');
  expect(await world.settle(runs.get(ann).status())).toMatchObject({ state: 'new' });
  expect(await world.settle(runs.get(bob).result())).toBe('sent to bob@example.org');
  await startAll();
  await world.jump(day);
  await world.jump(day);
  expect([sent.length, await world.stored(ann)]).toEqual([2, '']);
});

test('delete() removes the pages of a large history', async () => {
  const world = new World();
  const job = workflow(Job, async (run) => {
    for (let steps = 0; steps < 8; steps += 1) await run.step('fetch', () => 'x'.repeat(90_000));
  });
  const one = (await world.node('a', job)).get('7');
  const pageCount = () => world.settle(world.cluster('a').entities(pageProtocol('job')).count());
  await world.settle(one.run(''));
  expect(await pageCount()).toBeGreaterThan(0);
  await world.settle(one.delete());
  await world.pass(1_000);
  expect(await pageCount()).toBe(0);
});

function holds(undo: () => unknown) {
  const hold = ({ signal }: StepContext) =>
    new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  return workflow(Job, (run) => run.step('hold', hold, { undo, retry: { max: 0 } }));
}

test.each([0, day])(
  'delete({ cancel: true }) undoes a run and then deletes it, with keepMs %i',
  async (keepMs) => {
    const world = new World();
    let undos = 0;
    const runs = await world.node(
      'a',
      holds(() => world.sleep(30_000).then(() => (undos += 1))),
      { keepMs },
    );
    await world.settle(runs.get('running').start('ann@'));
    await world.settle(runs.get('delayed').start('ann@', { afterMs: day }));
    await world.settle(runs.get('schedule').every({ cron: '0 9 1 6 *' }, 'ann@'));
    const batched = await world.settle(runs.startAll(['ann@'], { key: 'k' }));
    await world.pass(100);
    const all = ['running', 'running', 'delayed', 'schedule', 'unknown', ...batched];
    await world.settle(Promise.all(all.map((id) => runs.get(id).delete({ cancel: true }))));
    expect(undos).toBe(2);
    for (const id of [...all, 'k/batch-0']) expect(await world.stored(id)).not.toContain('ann@');
  },
);

test('delete({ cancel: true }) also cancels a run that starts during the call', async () => {
  const world = new World();
  const one = (await world.node('a', mails().job)).get('7');
  await world.settle(Promise.all([one.delete({ cancel: true }), one.start('ann@', { afterMs: day })]));
  expect(await world.stored('7')).not.toContain('ann@');
});

test('delete({ cancel: true }) retains a run whose undo is slow or stuck', async () => {
  const world = new World();
  const job = holds(() => world.sleep(5_000).then(() => Promise.reject(new Error('no refund'))));
  const one = (await world.node('a', job)).get('7');
  await world.settle(one.start('ann@'));
  await world.pass(100);
  const erase = (timeoutMs?: number) => world.settle(one.delete({ cancel: true, timeoutMs }));
  await expect(erase(1_000)).rejects.toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
  await expect(erase()).rejects.toMatchObject({ code: 'WORKFLOW_STUCK', cause: { message: 'no refund' } });
  await world.settle(one.cancel('refunded by hand', { undo: false }));
  await erase();
  expect(await world.stored('7')).not.toContain('ann@');
});

test('the timeout of result() says if the id had no run', async () => {
  const world = new World();
  const one = (await world.node('a', mails().job)).get('7');
  await expect(world.settle(one.result({ timeoutMs: 500 }))).rejects.toThrow('job "7" had no run');
  await world.settle(one.start('ann', { afterMs: day }));
  await expect(world.settle(one.result({ timeoutMs: 500 }))).rejects.toThrow('did not reply');
});
