// Tests that a branch receives its messages while the workflow function is not awaiting it.

import { describe, expect, test } from 'vitest';
import { type Run, workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

type JobRun = Run<typeof Job.messages>;
type Body = (run: JobRun) => Promise<unknown>;

const approval = async (run: JobRun): Promise<string> => (await run.until('note')).payload;
const timeout = (run: JobRun): Promise<void> => run.sleep('timeout', 1_000);

/** Sends one note after 2 s and another after 3 s, optionally with a restart before each. Returns the run's result. */
async function resultOf(body: Body, hasRestarts: boolean) {
  const world = new World();
  const code = workflow(Job, async (run) => {
    const result = await body(run);
    await run.sleep('last', 5_000);
    return result;
  });
  let one = (await world.node('a', code)).get('1');
  await world.settle(one.start(''));
  await world.pass(1_000);
  for (const key of ['a', 'b']) {
    await world.pass(1_000);
    if (hasRestarts) one = (await world.deploy(code)).get('1');
    await world.settle(one.tell.note(key, { key }));
  }
  return world.settle(one.result());
}

describe.each([false, true])('with restarts: %s', (hasRestarts) => {
  test.each<[string, string[], Body]>([
    [
      'a listener that starts just before a race',
      ['a', 'b'],
      async (run) => {
        const notes: string[] = [];
        void (async () => {
          while (notes.length < 2) notes.push(await approval(run));
        })();
        await Promise.race([run.until('price'), timeout(run)]);
        await Promise.race([run.until('price').then(String), timeout(run)]);
        return notes;
      },
    ],
    [
      'a listener with its own inner race',
      ['a', 'b'],
      async (run) => {
        const notes: unknown[] = [];
        void (async () => {
          while (notes.length < 2) {
            const note = await Promise.race([run.until('note'), run.sleep('poll', 700)]);
            if (note !== undefined) notes.push(note.payload);
          }
        })();
        return notes;
      },
    ],
    [
      'a branch that is awaited later',
      ['a'],
      async (run) => {
        const approved = timeout(run).then(() => approval(run));
        await run.sleep('meanwhile', 4_000);
        return [await approved];
      },
    ],
    [
      'a function that loses one race and wins a later one',
      ['a'],
      async (run) => {
        const approved = approval(run);
        await Promise.race([approved, timeout(run)]);
        return [await Promise.race([approved, run.sleep('long', 60_000)])];
      },
    ],
    [
      'a function that loses a race and is then awaited',
      ['a', 'b'],
      async (run) => {
        const both = (async () => [await approval(run), await approval(run)])();
        await Promise.race([both, timeout(run)]);
        return both;
      },
    ],
    [
      'a callback that nothing awaits',
      ['a'],
      async (run) => {
        const notes: string[] = [];
        void run.until('note').then(({ payload }) => notes.push(payload));
        await Promise.race([run.until('price'), timeout(run)]);
        return notes;
      },
    ],
  ])('%s receives its messages', async (_, notes, body) => {
    expect(await resultOf(body, hasRestarts)).toEqual(notes);
  });
});
