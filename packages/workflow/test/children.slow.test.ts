// Tests that a parent finds, stops and undoes its descendants across deploys, rounds and outages.

import { ask, protocol } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { type Run, workflow, type WorkflowsOptions } from '../src/index.ts';
import { ids, Job, World } from './world.ts';

type Body = (run: Run<typeof Job.messages>, input: string) => unknown;

const Part = protocol('part', { run: ask<string, unknown>() });

/** Returns a world whose `part` runs reserve at once and pay after 30 seconds. */
function setUp(options: Partial<WorkflowsOptions> = {}) {
  const [world, effects] = [new World(), [] as string[]];
  const record = (effect: string) => (): void => void effects.push(effect);
  const part = workflow(Part, async (run) => {
    await run.step('reserve', record(`reserve ${run.id}`), { undo: record(`release ${run.id}`) });
    await run.sleep('wait', 30_000);
    await run.step('pay', record(`pay ${run.id}`));
  });
  const start = (body: Body) =>
    world.start('a', () => {
      const jobs = world.host('a', workflow(Job, body), options);
      return { jobs, parent: jobs.get('1'), parts: world.host('a', part, options) };
    });
  const stateOf = async (run: { status(): Promise<{ state: string }> }) =>
    (await world.settle(run.status())).state;
  return { world, effects, record, part, start, stateOf };
}

describe("after a deploy that changes a child's options", () => {
  const ship =
    (id: string): Body =>
    (run) =>
      run.child('ship', Part, id, { id });

  test('cancelling the parent undoes the child that was started', async () => {
    const { world, effects, start, stateOf } = setUp();
    await world.settle((await start(ship('old'))).parent.start(''));
    await world.pass(1_000);
    world.kill('a');
    const { parent, parts } = await start(ship('new'));
    await world.settle(parent.cancel());
    await world.pass(5_000);
    expect(effects).toEqual(['reserve old', 'release old']);
    expect([await stateOf(parent), await stateOf(parts.get('old'))]).toEqual(['cancelled', 'cancelled']);
  });

  test('a start that a crash interrupted creates no second child', async () => {
    const { world, effects, start } = setUp();
    const before = await start(ship('old'));
    world.losesWrite = () => world.writes.length > 0;
    await world.settle(before.parent.start(''));
    await world.pass(500);
    world.kill('a');
    world.losesWrite = () => false;
    await world.settle((await start(ship('new'))).parent.result());
    expect(effects).toEqual(['reserve old', 'pay old']);
  });

  test('an id that is taken is a final failure, which cancels the parent and leaves the other run alone', async () => {
    const { world, effects, start } = setUp();
    const before = await start(ship('old'));
    await world.settle(before.parts.get('old').run(''));
    await expect(world.settle(before.parent.run(''))).rejects.toMatchObject({
      code: 'WORKFLOW_CANCELLED',
      cause: { code: 'WORKFLOW_ID_TAKEN' },
    });
    expect(effects).toEqual(['reserve old', 'pay old']);
  });

  test('retry() uses the new id if the old one had too many bytes', async () => {
    const { world, effects, start } = setUp();
    await world.settle((await start(ship('é'.repeat(900)))).parent.start(''));
    await world.pass(1_000);
    world.kill('a');
    const { parent } = await start(ship('new'));
    await world.settle(parent.retry());
    await world.pass(40_000);
    expect(effects).toEqual(['reserve new', 'pay new']);
  });
});

test('the step "child ticket" and the child "ticket" are both undone', async () => {
  const { world, effects, record, start } = setUp();
  const { parent } = await start(async (run) => {
    await run.step('child ticket', record('buy'), { undo: record('return') });
    await run.child('ticket', Part, '', { id: 'a' });
  });
  await world.settle(parent.start(''));
  await world.pass(1_000);
  await world.settle(parent.cancel());
  await world.pass(5_000);
  expect(effects).toEqual(['buy', 'reserve a', 'release a', 'return']);
});

describe('a descendant that no run awaits', () => {
  /** The input is a list of commands. Each run or round executes the first, and passes on the rest. */
  const nested =
    (record: (effect: string) => () => void): Body =>
    async (run, input) => {
      const [command, ...others] = input.split(' ');
      const rest = others.join(' ');
      if (command === 'again') return (void run.child('part', Part, '', { id: 'a' }), run.again(rest));
      if (command === 'leaf') return void run.child('part', Part, '', { id: 'a' });
      if (command === 'pass') return void run.child('next', Job, rest, { id: rest });
      await run.step('charge', () => {}, { undo: record('refund') });
      if (rest !== '') await run.child('next', Job, rest, { id: rest, undo: record('undo next') });
      return command === 'repeat' ? run.again('wait') : run.until('note');
    };

  test.each([
    ['a child of an earlier round', 'again wait', ['refund', 'release a']],
    ['a child of a finished child', 'wait leaf', ['release a', 'undo next', 'refund']],
    ['a child of a finished grandchild', 'wait pass leaf', ['release a', 'undo next', 'refund']],
    ['a child of a finished child of an earlier round', 'repeat leaf', ['refund', 'release a']],
  ])('cancelling stops %s, with or without undo', async (_, input, undos) => {
    for (const undo of [true, false]) {
      const { world, effects, record, start, stateOf } = setUp({ keepMs: 0 });
      await world.settle((await start(nested(record))).parent.start(input));
      await world.pass(1_000);
      world.kill('a');
      const { parent } = await start(nested(record));
      await world.settle(parent.cancel('no', { undo }));
      await world.pass(40_000);
      expect(effects).toEqual(['reserve a', ...(undo ? undos : [])]);
      expect(await stateOf(parent)).toBe('new');
    }
  });

  test('a finished child is retained until its descendants have ended', async () => {
    const { world, record, start, stateOf } = setUp({ keepMs: 0 });
    const { parent, jobs } = await start(nested(record));
    await world.settle(parent.start('repeat leaf'));
    await world.pass(20_000);
    await expect(world.settle(jobs.get('leaf').delete())).rejects.toMatchObject({ code: 'WORKFLOW_ACTIVE' });
    await world.pass(11_000);
    expect(await stateOf(jobs.get('leaf'))).toBe('new');
  });

  test('a finished child is not retained once all its ancestors have ended', async () => {
    const { world, record, start, stateOf } = setUp({ keepMs: 0 });
    const { parent, jobs } = await start(nested(record));
    await world.settle(parent.start('wait leaf'));
    await world.pass(1_000);
    await world.settle(parent.tell.note(''));
    await world.pass(20_000);
    expect(await stateOf(jobs.get('leaf'))).toBe('new');
  });

  test('a looping run forgets children that have ended, and counts those that it has no space for', async () => {
    const { world, start } = setUp();
    const { parent } = await start(async (run, input) => {
      for (const id of ids(Number(input)))
        void run.child(id, Part, '', { id: `${input} ${id}`.padEnd(900, '.') });
      await run.sleep('pause', 1);
      return run.again(input === '0' ? (await run.until('note')).payload : '0');
    });
    const dropped = [];
    await world.settle(parent.start('0'));
    for (const count of ['30', '31', '60']) {
      await world.settle(parent.tell.note(count));
      await world.pass(35_000);
      dropped.push((await world.settle(parent.status())).droppedChildren);
    }
    expect(dropped).toEqual([undefined, undefined, 8]);
  });
});

describe('a child that no node hosts', () => {
  async function cancelled(undo: boolean) {
    const { world, effects, record, part, stateOf } = setUp();
    const code = workflow(Job, async (run, input) => {
      if (input === 'outer') return run.child('inner', Job, '', { id: '1' }).catch(() => 'lost');
      await run.step('charge', () => {}, { undo: record('refund') });
      return Promise.all(ids(3).map((id) => run.child(id, Part, '')));
    });
    const jobs = await world.node('a', code);
    const [outer, parent] = [jobs.get('outer'), jobs.get('1')];
    await world.settle(outer.start('outer'));
    await world.pass(1_000);
    await world.settle(parent.cancel('no', { undo }));
    return { world, effects, part, outer, parent, stateOf };
  }

  test('the parent undoes its older steps within ten minutes, and ends once the child is hosted', async () => {
    const { world, effects, part, parent, stateOf } = await cancelled(true);
    await world.pass(400_000);
    expect(effects).toEqual(['refund']);
    expect(await stateOf(parent)).not.toBe('cancelled');
    world.host('a', part);
    await world.pass(20_000);
    expect([effects, await stateOf(parent)]).toEqual([['refund'], 'cancelled']);
  });

  test('after undo: false, the parent reports its end, and can be deleted after ten minutes', async () => {
    const { world, outer, parent, stateOf } = await cancelled(false);
    expect(await world.settle(outer.result())).toBe('lost');
    await world.pass(10_000);
    await expect(world.settle(parent.delete())).rejects.toMatchObject({ code: 'WORKFLOW_ACTIVE' });
    await world.jump(600_000);
    await world.settle(parent.delete());
    expect(await stateOf(parent)).toBe('new');
  });
});
