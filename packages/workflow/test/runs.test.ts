import { actor, ask, protocol, stream } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';
import { outcomeOf } from './outcome-of.ts';
import { day, ids, Job, never, World } from './world.ts';

const fail = (message = 'broken') => Promise.reject(new Error(message));

describe('a step', () => {
  test('a failed step is retried with delays that double up to maxMs, and status() shows its error', async () => {
    const [world, times] = [new World(), [] as number[]];
    const body = ({ attempt }: { attempt: number }) => (
      times.push(world.nowMs),
      attempt < 5 ? fail() : attempt
    );
    const code = workflow(Job, (run) => run.step('send', body, { retry: { minMs: 8_000, maxMs: 32_000 } }));
    const one = (await world.node('a', code)).get('1');
    await world.settle(one.start(''));
    await world.pass(100);
    expect(await world.settle(one.status())).toMatchObject({
      state: 'sleeping',
      step: 'send',
      error: { message: 'broken' },
    });
    expect(await world.settle(one.result({ timeoutMs: Infinity }))).toBe(5);
    const shares = [8_000, 16_000, 32_000, 32_000].map((ms, at) => (times.at(at + 1)! - times.at(at)!) / ms);
    expect(shares.filter((share) => share < 0.75 || share > 1.01)).toEqual([]);
  });

  test('a step stops retrying when retry.when returns false, and throws its last error with its type and code, but no other field', async () => {
    let tries = 0;
    const declined = () =>
      Promise.reject(Object.assign(new RangeError('declined'), { code: 'card', left: (tries += 1) }));
    const caught = await outcomeOf(
      (run) =>
        run
          .step('pay', declined, { retry: { when: () => tries < 2 } })
          .catch((error) => [error instanceof RangeError, error.code, error.left]),
      [/declined \(at "pay"/],
    );
    expect(caught).toEqual([true, 'card', undefined]);
  });

  test('a step that exceeds timeoutMs fails, and its signal aborts', async () => {
    let reason: unknown;
    const hang = ({ signal }: { signal: AbortSignal }) => (
      (signal.onabort = () => (reason = signal.reason)),
      never()
    );
    const error = { code: 'WORKFLOW_STEP_TIMEOUT' };
    expect(
      await outcomeOf(
        (run) => run.step('hang', hang, { timeoutMs: 30_000, retry: { max: 1 } }),
        [/"hang" timed out/],
      ),
    ).toMatchObject({ state: 'stuck', step: 'hang', error });
    expect(reason).toMatchObject(error);
  });

  test("a step's result keeps its types in a replay and is not affected by mutation", async () => {
    const value = () => ({ list: [1], at: new Date(5), map: new Map([[1n, undefined]]) });
    const code = workflow(Job, async (run) => {
      const got = await run.step('get', value);
      got.list.push(2);
      await run.sleep('unloads', day);
      return got;
    });
    await testWorkflow(code, async (runs) =>
      expect(await runs.get('1').run('')).toEqual({ ...value(), list: [1, 2] }),
    );
  });

  test('a step may return an actor ref, which can still be asked after a replay', async () => {
    const world = new World();
    const Clerk = protocol('clerk', { name: ask<void, string>() });
    const code = workflow(Job, async (run) => {
      const clerk = await run.step('find', () => world.cluster('a').entities(Clerk).get('ann'));
      await run.sleep('unloads', 60_000);
      return run.step('ask', () => clerk.ask.name());
    });
    const runs = await world.node('a', code);
    world.cluster('a').entities(actor(Clerk, { on: { name: (ctx) => ctx.entityId ?? '' } }));
    expect(await world.settle(runs.get('1').run('', { timeoutMs: Infinity }))).toBe('ann');
  });

  test('a failed undo leaves the run stuck, and retry() resumes undoing', async () => {
    const undone: string[] = [];
    let isBroken = true;
    const code = workflow(Job, async (run) => {
      for (const name of ['a', 'b', 'c'])
        await run.step(name, () => {}, {
          retry: { max: 0 },
          undo: () => (name === 'b' && isBroken ? fail() : undone.push(name)),
        });
      throw new Error('errors undo nothing');
    });
    await testWorkflow(
      code,
      async (runs) => {
        for (const id of ['1', '2'])
          await expect(runs.get(id).run('')).rejects.toThrow('errors undo nothing');
        await runs.get('2').cancel('gone', { undo: false });
        expect([(await runs.get('2').status()).state, undone]).toEqual(['cancelled', []]);
        await runs.get('1').cancel('why');
        expect(await runs.get('1').status()).toMatchObject({ state: 'stuck', step: 'b', cancelled: 'why' });
        isBroken = false;
        await runs.get('1').retry();
        expect([(await runs.get('1').status()).state, undone]).toEqual(['cancelled', ['c', 'b', 'a']]);
      },
      { expectedErrors: [/errors undo nothing/, /broken/] },
    );
  });

  test('retry() repeats no handled failure, and a finally block runs only after the stuck step has ended', async () => {
    const ran: string[] = [];
    const code = workflow(Job, async (run) => {
      await run
        .step('optional', () => (ran.push('optional'), fail()), { retry: { max: 0, exhausted: 'throw' } })
        .catch(() => {});
      try {
        return await run.step('work', () => (ran.push('work') < 3 ? fail() : 'done'), { retry: { max: 0 } });
      } finally {
        await run.step('clean', () => ran.push('clean'));
      }
    });
    await testWorkflow(
      code,
      async (runs) => {
        await expect(runs.get('1').run('')).rejects.toThrow('stuck at "work"');
        await runs.get('1').retry();
        expect([await runs.get('1').result(), ran]).toEqual(['done', ['optional', 'work', 'work', 'clean']]);
      },
      { expectedErrors: [/broken/] },
    );
  });
});

describe('a run', () => {
  const echo = workflow(Job, async (run, input) => {
    const { name, payload, ...rest } = await run.until(['note', 'price']);
    if ('reply' in rest) rest.reply(payload.length);
    return `${input} ${name} ${payload}`;
  });

  test('a run starts once per id and accepts one message per key', async () => {
    await testWorkflow(echo, async (runs) => {
      const one = runs.get('1');
      await Promise.all([one.start('a'), one.start('a')]);
      await expect(one.start('b')).rejects.toMatchObject({ code: 'WORKFLOW_ID_TAKEN' });
      for (const payload of ['abc', 'other']) expect(await one.ask.price(payload, { key: 'k' })).toBe(3);
      await expect(one.tell.note('late')).rejects.toMatchObject({ code: 'WORKFLOW_ENDED' });
      expect(await one.run('a')).toBe('a price abc');
    });
  });

  test('an ask rejects if the run ends without replying, and testWorkflow reports what a blocked run waits for', async () => {
    await testWorkflow(echo, async (runs) => {
      await runs.get('1').start('', { afterMs: 1_000 });
      await runs.get('1').tell.note('first');
      await expect(runs.get('1').ask.price('')).rejects.toMatchObject({ code: 'WORKFLOW_ENDED' });
      await expect(runs.get('2').run('')).rejects.toThrow('it is waiting at "note or price"');
    });
  });

  test('a delayed run starts at its start time, and never if it is cancelled before then', async () => {
    const began: number[] = [];
    const code = workflow(Job, (run) =>
      run.step('note', () => began.push(run.now()), { undo: () => began.push(0) }),
    );
    await testWorkflow(code, async (runs, { now, sleep }) => {
      const at = new Date(now() + day);
      for (const id of ['1', '2']) await runs.get(id).start('', { at });
      expect((await runs.find({ where: { state: 'sleeping' } })).items).toMatchObject([
        { due: at },
        { due: at },
      ]);
      await runs.get('2').cancel();
      await sleep(day + 1_000);
      expect(began).toEqual([at.getTime()]);
    });
  });

  test('a workflow run can be started and sent messages through a plain actor ref', async () => {
    const world = new World();
    await world.node('a', echo);
    const ref = world.cluster('a').entities(Job).get('1');
    ref.tell.note('plain');
    expect(await world.settle(ref.ask.run('any'))).toBe('any note plain');
    const tool = ref.as(protocol('job', { 'workflow-cancel': ask<unknown, unknown>() })).ask;
    expect(await world.settle(tool['workflow-cancel'](null))).toMatchObject({
      state: 'done',
      result: 'any note plain',
    });
    await expect(world.settle(tool['workflow-cancel']({ why: 5 }))).rejects.toMatchObject({
      code: 'ACTOR_PAYLOAD_INVALID',
    });
  });
});

describe('size limits and invalid use', () => {
  test('an invalid call rejects with a descriptive error and starts nothing', async () => {
    const validate = (value: unknown) =>
      typeof value === 'string' ? { value } : { issues: [{ message: 'not a string' }] };
    const Strict = protocol('job', {
      run: ask<string, void>({ '~standard': { version: 1, vendor: 'test', validate } }),
    });
    await testWorkflow(
      workflow(Strict, () => {}),
      async (runs) => {
        const one = runs.get('1');
        await expect(one.start(5 as never)).rejects.toMatchObject({
          code: 'ACTOR_PAYLOAD_INVALID',
          details: { method: 'run', why: expect.any(String) },
        });
        await expect(one.start('x'.repeat(200_000))).rejects.toMatchObject({ code: 'WORKFLOW_TOO_LARGE' });
        await expect(one.start('', { afterMs: -1 })).rejects.toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
        await expect(one.every({ cron: 'often' }, '')).rejects.toThrow('cron: "often" is invalid');
        expect([await one.cancel(), await runs.count()]).toEqual([{ state: 'new', sinceMs: 0 }, 0]);
      },
    );
  });

  test('a message to a run with a full inbox is rejected', async () => {
    const world = new World();
    const one = (
      await world.node(
        'a',
        workflow(Job, () => {}),
      )
    ).get('1');
    for (const id of ids(2)) await world.settle(one.tell.note(id.repeat(70_000)));
    await expect(world.settle(one.tell.note('x'.repeat(70_000), { timeoutMs: 500 }))).rejects.toThrow(
      'too many messages',
    );
  });

  test("a workflow's protocol must have `run` and no streams, and workflows() requires a store", async () => {
    expect(() => workflow(protocol('a', { go: ask() }) as never, () => {})).toThrow('run: ask');
    expect(() => workflow(protocol('a', { run: ask(), all: stream() }), () => {})).toThrow('protocol.all');
    const world = new World();
    await world.node(
      'a',
      workflow(Job, () => {}),
    );
    expect(() =>
      workflows(
        world.cluster('a'),
        workflow(Job, () => {}),
        {} as never,
      ),
    ).toThrow('store');
  });
});
