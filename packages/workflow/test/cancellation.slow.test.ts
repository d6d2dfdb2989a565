// Tests which errors cancel a run, and how a cancellation propagates through a tree of children.

import { ask, protocol } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { type Run, workflow, WorkflowError, workflows } from '../src/index.ts';
import { day, ids, Job, World } from './world.ts';

type Body = (run: Run<typeof Job.messages>) => unknown;

const Part = protocol('part', { run: ask<string, unknown>() });
const once = { retry: { max: 0 } };

/**
 * Runs `body` after a step that has an undo, and returns the run's state, error and effects. Children cancel
 * themselves.
 */
async function outcomeOf(body: Body) {
  const [world, effects] = [new World(), [] as string[]];
  const code = workflow(Job, async (run) => {
    await run.step('pay', () => {}, { undo: () => effects.push('refund') });
    return body(run);
  });
  const one = (await world.node('a', code)).get('1');
  world.host(
    'a',
    workflow(Part, (run) => Promise.reject(run.cancel('lost'))),
  );
  await expect(world.settle(one.run(''))).rejects.toThrow('job "1"');
  const { state, error } = await world.settle(one.status());
  return [state, error?.code ?? error?.message, effects];
}

describe('an error', () => {
  const foreign = () => Promise.reject(new WorkflowError('WORKFLOW_CANCELLED', 'another run'));
  const invoice = (run: Run<typeof Job.messages>) => () => run.step('invoice', () => {});

  test.each<[string, Body, string]>([
    [
      'about the cancellation of an unrelated run',
      (run) => run.step('rates', foreign, once),
      'WORKFLOW_CANCELLED',
    ],
    [
      'about a result that cannot be stored, even if it is caught,',
      (run) => run.step('card', () => ({ refund() {} })).catch(invoice(run)),
      'ACTOR_NOT_SERIALIZABLE',
    ],
    [
      'about the input of a child, even if it is caught,',
      (run) =>
        Promise.resolve()
          .then(() => run.child('part', Part, Symbol() as never))
          .catch(invoice(run)),
      'ACTOR_NOT_SERIALIZABLE',
    ],
    [
      'in a branch that nothing awaits',
      (run) => (
        void run.sleep('a moment', 1).then(() => Promise.reject(new Error('bug'))),
        run.until('note')
      ),
      'bug',
    ],
  ])('an error %s leaves the run stuck', async (_, body, error) => {
    expect(await outcomeOf(body)).toEqual(['stuck', error, []]);
  });

  test.each<[string, Body]>([
    [
      'from run.cancel() that a step throws',
      (run) => run.step('check', () => Promise.reject(run.cancel('no'))),
    ],
    [
      'from a cancelled child in a branch that is not awaited yet',
      async (run) => {
        const shipping = (async () => `shipped ${String(await run.child('part', Part, ''))}`)();
        await run.until('note');
        return shipping;
      },
    ],
  ])('an error %s cancels the run', async (_, body) => {
    expect(await outcomeOf(body)).toEqual(['cancelled', undefined, ['refund']]);
  });
});

describe('a run with two children that each have two children', () => {
  async function tree(undo: (id: string, world: World) => unknown) {
    const [world, sent] = [new World(), [] as string[]];
    const part = workflow(Part, async (run, id) => {
      if (id.length === 1) return Promise.all(ids(2, id).map((one) => run.child(`part ${one}`, Part, one)));
      await run.step('hold', () => {}, { ...once, undo: () => undo(id, world) });
      await run.sleep('cool-off', 3_000);
      return run.step('send', () => sent.push(id));
    });
    const code = workflow(Job, (run) => Promise.all(ids(2).map((id) => run.child(`part ${id}`, Part, id))));
    const one = (await world.node('a', code)).get('1');
    world.host('a', part);
    await world.settle(one.start(''));
    await world.pass(500);
    const cancelled = () =>
      world.settle(workflows(world.cluster('a'), Part).count({ where: { state: 'cancelled' } }));
    return { world, one, part, sent, cancelled };
  }

  test('cancelling stops all descendants first, and then undoes them newest first', async () => {
    const undone: string[] = [];
    const { world, one, sent, cancelled } = await tree((id, { sleep }) =>
      sleep(4_000).then(() => undone.push(id)),
    );
    await world.settle(one.cancel());
    await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect([sent, undone, await cancelled()]).toEqual([[], ['11', '10', '01', '00'], 6]);
  });

  test('all descendants stay stopped while an undo is failing', async () => {
    const { world, one, sent } = await tree(() => Promise.reject(new Error('no')));
    await world.settle(one.cancel());
    await world.pass(10_000);
    expect(sent).toEqual([]);
  });

  test("cancelling with undo: false cancels all descendants, even if the parent's code no longer exists", async () => {
    const undone: string[] = [];
    const { world, part, sent, cancelled } = await tree((id) => undone.push(id));
    const one = (await world.deploy(workflow(Job, () => {}))).get('1');
    world.host('a', part);
    expect(await world.settle(one.cancel('wrong file', { undo: false }))).toMatchObject({
      state: 'cancelled',
    });
    await world.pass(10_000);
    expect([sent, undone, await cancelled()]).toEqual([[], [], 6]);
  });
});

test('after retry(), a parent run receives the child results that had not fit into its inbox', async () => {
  const world = new World();
  let isDown = true;
  const code = workflow(Job, async (run) => {
    const notify = run.step(
      'notify',
      () => world.sleep(100).then(() => isDown && Promise.reject(new Error())),
      once,
    );
    await Promise.all([notify, ...ids(2).map((id) => run.child(id, Part, ''))]);
  });
  const one = (await world.node('a', code)).get('1');
  world.host(
    'a',
    workflow(Part, (run) => run.sleep('work', 1_000).then(() => 'x'.repeat(90_000))),
  );
  await world.settle(one.start(''));
  await world.pass(40_000);
  for (const _ of ids(5)) await world.jump(day).then(() => world.pass(25_000));
  isDown = false;
  await world.settle(one.retry());
  await expect(world.settle(one.result({ timeoutMs: 10_000 }))).resolves.toBeUndefined();
});
