import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { ids, Job, World } from './world.ts';

test.each([
  ['small', '', 560, 'x'.repeat(90), {}],
  ['large', 'q'.repeat(10_000), 90, 'x'.repeat(8_000), { historyMaxBytes: 800_000 }],
])(
  'a run that was polled with %s asks still has room for all its steps',
  async (_, payload, steps, result, options) => {
    const world = new World();
    let usage = 0;
    const code = workflow(Job, async (run) => {
      for (let got; (got = await run.until(['price', 'note'])).name === 'price'; usage = run.usage)
        got.reply(7);
      for (const _ of ids(steps)) await run.step('w'.repeat(payload === '' ? 200 : 1), () => result);
      return run.step('bill', () => 'billed');
    });
    const one = (await world.node('a', code, options)).get('1');
    await world.settle(one.start(payload === '' ? 'x'.repeat(99_000) : ''));
    const poll = async () => {
      for (;;) await Promise.all(ids(10).map(() => one.ask.price(payload)));
    };
    await expect(world.settle(poll())).rejects.toMatchObject({ code: 'WORKFLOW_TOO_LARGE' });
    await world.settle(one.tell.note('go'));
    expect(await world.settle(one.result())).toBe('billed');
    // A loop that checks `run.usage` would have started a new round before an ask was rejected.
    expect(usage).toBeGreaterThan(0.8);
  },
);
