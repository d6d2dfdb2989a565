// A wait takes a message only while something subscribes to its value.

import { expect, test } from 'vitest';
import { type Run, workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

type JobRun = Run<typeof Job.messages>;
type Wait = Promise<unknown>;

const ignore = () => {};

const sleep = (run: JobRun) => run.sleep('a while', 100);
const sleepInHelper = async (run: JobRun) => await sleep(run);

test.each<[string, (wait: Wait) => Wait, typeof sleep]>([
  ['finally', (wait) => wait.finally(ignore), sleep],
  ['a catch on the side', (wait) => (void wait.catch(ignore), wait), sleep],
  ['a finally on the side', (wait) => (void wait.finally(ignore), wait), sleepInHelper],
  ['then and catch', (wait) => wait.then((message) => message).catch(ignore), sleep],
  ['catch and finally', (wait) => wait.catch(ignore).finally(ignore), sleepInHelper],
])('a wait with %s takes no message after it has lost a race', async (_, chain, timeout) => {
  const world = new World();
  const body = async (run: JobRun) => {
    for (let round = 0; round < 3; round += 1) {
      const note = await Promise.race([chain(run.until('note')), timeout(run)]);
      if (note !== undefined) return run.sleep('a replay', 15_000).then(() => note);
      await run.step('remind', () => world.sleep(100));
    }
    return 'no note';
  };
  const one = (await world.node('a', workflow(Job, body))).get('1');
  await world.settle(one.start(''));
  await world.pass(150);
  await world.settle(one.tell.note('yes'));
  expect(await world.settle(one.result())).toMatchObject({ payload: 'yes' });
});

test('a race has the same winner in a replay if the finally of its wait runs a step', async () => {
  const world = new World();
  const body = async (run: JobRun) => {
    const log = (): unknown => run.step('log', () => world.sleep(200));
    const wait = run.until('note').finally(log);
    const winner = (await Promise.race([wait, sleep(run)])) === undefined ? 'sleep' : 'note';
    await run.sleep(`a replay after the ${winner}`, 15_000);
    return winner;
  };
  const one = (await world.node('a', workflow(Job, body))).get('1');
  await world.settle(one.tell.note('yes'));
  await world.settle(one.start(''));
  await world.pass(500);
  const restarted = (await world.deploy(workflow(Job, body))).get('1');
  expect(await world.settle(restarted.result())).toBe('note');
});

test('a background listener with a catch takes its message, and so does an awaited finally', async () => {
  const [world, log] = [new World(), [] as string[]];
  const body = async (run: JobRun) => {
    run
      .until('note')
      .then(({ payload }) => log.push(payload))
      .catch(ignore);
    await run.sleep('work', 100);
    log.push((await run.until('note').finally(() => log.push('finally'))).payload);
  };
  const one = (await world.node('a', workflow(Job, body))).get('1');
  await world.settle(one.start(''));
  for (const note of ['a', 'b']) await world.settle(one.tell.note(note));
  await world.settle(one.result());
  expect(log).toEqual(['a', 'finally', 'b']);
});
