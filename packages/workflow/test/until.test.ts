// Tests that every message that a run has accepted is consumed or reported.

import { type Logger, silentLogger } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { type Run, workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

type JobRun = Run<typeof Job.messages>;

/** Sends one note after 1.5 s, restarts the node, and sends another. Returns the result of the run. */
async function resultOf(body: (run: JobRun, world: World) => Promise<unknown>): Promise<unknown> {
  const world = new World();
  const code = workflow(Job, async (run) => [await body(run, world), (await run.until('note')).payload]);
  const before = (await world.node('a', code)).get('1');
  await world.settle(before.start(''));
  await world.pass(1_500);
  await world.settle(before.tell.note('first'));
  await world.pass(3_000);
  const after = (await world.deploy(code)).get('1');
  await world.settle(after.tell.note('second'));
  return world.settle(after.result());
}

describe('each message reaches the workflow function exactly once', () => {
  test.each<[string, Parameters<typeof resultOf>[0]]>([
    [
      'a message is delivered if it arrives during a step, after a wait has lost a race',
      async (run, world) => {
        await Promise.race([run.until('note'), run.sleep('a while', 1_000).then(() => 'timeout')]);
        await run.step('remind', () => world.sleep(1_000));
        return (await run.until('note')).payload;
      },
    ],
    [
      'a message is delivered if the wait that lost a race was mapped with then()',
      async (run, world) => {
        await Promise.race([
          run.until('note').then(() => 'note'),
          run.sleep('a while', 1_000).then(() => 'timeout'),
        ]);
        await run.step('remind', () => world.sleep(1_000));
        return (await run.until('note')).payload;
      },
    ],
    [
      'a message is delivered if a mapped wait loses one race and wins the next',
      async (run, world) => {
        const note = run.until('note').then(({ payload }) => payload);
        await Promise.race([note, run.step('quick', () => world.sleep(1_000))]);
        await run.sleep('a while', 1_000);
        return Promise.race([note, run.sleep('long', 60_000)]);
      },
    ],
    [
      'a message is delivered if only a then() callback waits for it',
      async (run) => {
        let note: unknown;
        void run.until('note').then(({ payload }) => (note = payload));
        await run.sleep('a while', 2_000);
        return note;
      },
    ],
    [
      'a wait that is never awaited does not consume a message',
      async (run) => {
        void run.until('note');
        await run.sleep('a while', 2_000);
        return (await run.until('note')).payload;
      },
    ],
    [
      'a message that arrived in time is delivered to a wait that is awaited again after its deadline',
      async (run) => {
        const note = run.until('note', { timeoutMs: 2_000 });
        await Promise.race([note, run.sleep('a while', 1_000)]);
        await run.sleep('longer', 2_000);
        return (await note)?.payload;
      },
    ],
    [
      'a message is delivered to a wait that wins its race',
      async (run) => (await Promise.any([run.until('note'), run.sleep('long', 60_000)]))?.payload,
    ],
    [
      'a message is delivered to a wait that lost a race and is awaited later',
      async (run) => {
        const note = run.until('note');
        await Promise.race([note, run.sleep('a while', 1_000)]);
        await run.sleep('longer', 1_000);
        return (await note).payload;
      },
    ],
    [
      'a message is delivered to a wait inside Promise.all',
      async (run) => (await Promise.all([run.until('note'), run.sleep('a while', 1_000)]))[0].payload,
    ],
    [
      'a message goes to the newest wait if a branch that lost a race is still waiting',
      async (run) => {
        const approval = async () => (await run.until('note')).payload;
        await Promise.race([approval(), run.sleep('a while', 1_000)]);
        return approval();
      },
    ],
  ])('%s', async (_, body) => {
    expect(await resultOf(body)).toEqual(['first', 'second']);
  });
});

test('a finished run lists the messages that it never consumed, which is no cause for a warning', async () => {
  const world = new World();
  const warnings: unknown[] = [];
  const logger: Logger = {
    ...silentLogger,
    warn: (...args: unknown[]) => warnings.push(args.at(-1)),
    child: () => logger,
  };
  world.logger = logger;
  const one = (
    await world.node(
      'a',
      workflow(Job, (run) => run.sleep('last', 1_000)),
    )
  ).get('1');
  await world.settle(one.start(''));
  await world.settle(one.tell.note('late', { key: 'k' }));
  expect(await world.settle(one.status())).not.toHaveProperty('unreadMessages');
  await world.settle(one.result());
  expect((await world.settle(one.status())).unreadMessages).toEqual([
    { name: 'note', key: 'k', payload: 'late' },
  ]);
  expect(warnings.join()).not.toContain('unread');
});

test.each<['note' | 'price', ...('note' | 'price')[]][]>([
  [['note'], ['price', 'note']],
  [
    ['note', 'price'],
    ['price', 'note'],
  ],
])(
  'a waiting run continues when the names passed to run.until change from %j to %j and back',
  async (first, second) => {
    const world = new World();
    const code = (names: typeof first) =>
      workflow(Job, async (run) => {
        let text = '';
        while (text.length < 3) text += (await run.until(names)).payload;
        return text;
      });
    await world.settle((await world.node('a', code(first))).get('1').start(''));
    for (const [letter, names] of Object.entries({ a: second, b: first }))
      await world.settle((await world.deploy(code(names))).get('1').tell.note(letter));
    const one = (await world.deploy(code(second))).get('1');
    await world.settle(one.tell.note('c'));
    expect(await world.settle(one.result())).toBe('abc');
  },
);

test('run.until times out at a date, and immediately if its deadline has passed', async () => {
  const world = new World();
  const code = workflow(Job, async (run) => {
    const fromMs = run.now();
    await run.until('note', new Date(fromMs + 5_000));
    await run.until('note', new Date(fromMs));
    await run.until('note', { timeoutMs: -1 });
    return Math.round((run.now() - fromMs) / 1_000);
  });
  expect(await world.settle((await world.node('a', code)).get('1').run(''))).toBe(5);
});

test('a run that crashes while awaiting an ordinary promise resumes, even if an abandoned run.until is still pending', async () => {
  const [world, ran] = [new World(), [] as string[]];
  const code = workflow(Job, async (run) => {
    await Promise.race([run.until('note'), run.sleep('a while', 1_000)]);
    await world.sleepAt('a', 1_000);
    await run.step('remind', () => ran.push('remind'));
  });
  await world.settle((await world.node('a', code)).get('1').start(''));
  await world.pass(1_500);
  await world.deploy(code);
  await world.pass(20_000);
  expect(ran).toEqual(['remind']);
});

test('parallel waits keep their own messages when a deploy reorders their message names', async () => {
  const world = new World();
  const code = (names: ('note' | 'price')[]) =>
    workflow(Job, async (run) => {
      const [first, second] = [run.until(names), run.until(names)];
      // The second wait is awaited first, so it gets the first message.
      const payloads = [(await second).payload, (await first).payload];
      await run.sleep('unload', 1_000);
      return payloads;
    });
  const before = (await world.node('a', code(['note', 'price']))).get('1');
  for (const text of ['a', 'b']) await world.settle(before.tell.note(text));
  await world.settle(before.start(''));
  const after = (await world.deploy(code(['price', 'note']))).get('1');
  expect(await world.settle(after.result())).toEqual(['a', 'b']);
});
