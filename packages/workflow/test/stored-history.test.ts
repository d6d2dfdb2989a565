// Tests the conversion of the states that earlier releases have stored, alone and in a running cluster.

import { ask, durable, protocol } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { emptyHistory } from '../src/history/history.ts';
import { createStrictMarker, markerEntryVersion } from '../src/history/keys.ts';
import {
  applyStoredChange,
  readHistory,
  type StoredChange,
  type StoredHistory,
} from '../src/history/stored-history.ts';
import { limits } from '../src/index.ts';
import { jobOf } from './wallet-world.ts';
import { never, World } from './world.ts';

const round = { number: 1, token: 't', input: '""', beganMs: 0 };
const done = (name: string) => ({ kind: 'step', name, is: 'done', atMs: 0 }) as const;
const stateWith = (fields: Partial<StoredHistory>): StoredHistory => ({ ...emptyHistory(), ...fields });
const runWith = (fields: Partial<StoredHistory>): StoredHistory =>
  stateWith({ round, summary: { state: 'running' }, ...fields });
const batch = { token: 't', beganMs: 0, isDelayed: false, inputs: ['""'] };
const undoCalls = (key: string, ...calls: readonly string[]) => ({
  tries: 1,
  calls: calls.map((call) => ({ id: `undo-${key} ${call}` })),
});

describe('readHistory', () => {
  test.each<[string, StoredHistory, object]>([
    [
      'marks all entries as untracked if their release records no starts',
      runWith({ lives: 0, entries: [done('a'), done('b')], untracked: { upTo: 1 } }),
      { lives: null, untracked: { upTo: 2 } },
    ],
    [
      "doesn't mark the run that an id will get later",
      stateWith({ lives: 0 }),
      { lives: null, untracked: undefined },
    ],
    ['marks a batch without a version as untracked', stateWith({ batch }), { untracked: { upTo: 0 } }],
    [
      'finds the failure to retry under its other name',
      runWith({ summary: { state: 'stuck', markedRetryFrom: 3 } }),
      { summary: { state: 'stuck', retryFrom: 3 } },
    ],
    [
      'numbers the calls of an undo by name, whatever spaces the names have',
      runWith({
        entries: [done('pay'), done('pay 1 h')],
        waits: { 'undo 1 pay 1 h': undoCalls('t-1-pay 1 h', '1 x give back', '1 y mail', '1 z give back') },
      }),
      { waits: { 'undo 1 pay 1 h': { calls: [{ nth: 1 }, { nth: 1 }, { nth: 2 }] } } },
    ],
  ])('%s, once and without changing the stored state', (_, stored, expected) => {
    const before = structuredClone(stored);
    const history = readHistory(stored);
    expect(history).toMatchObject(expected);
    expect(stored).toStrictEqual(before);
    expect(readHistory(history)).toBe(history);
  });

  test.each([
    ['a strict run', runWith({ entries: [createStrictMarker(0, false), done('a')] })],
    ['a non-strict run', runWith({ entries: [done('a')] })],
    ['a batch', stateWith({ batch: { ...batch, version: 1 } })],
    ['a sealed batch', stateWith({ batch: { ...batch, inputs: [] } })],
  ])('returns %s of the current shape as it is', (_, stored) => expect(readHistory(stored)).toBe(stored));

  test('includes the events that follow the snapshot in the untracked part', () => {
    const stored = runWith({});
    const events: StoredChange[] = [{ is: 'life' }, { is: 'entry', entry: done('a') }];
    for (const event of events) applyStoredChange(stored, event);
    expect(readHistory(stored).untracked).toEqual({ upTo: 1 });
  });
});

/** Returns a world whose store has this state for the run "1". Its node has been killed. */
async function storing(state: StoredHistory): Promise<World> {
  const world = new World();
  const writer = durable(protocol('job', { write: ask() }), {
    state: () => ({}),
    on: { write: (ctx) => void Object.assign(ctx.state, state) },
  });
  const ids = await world.start('a', (cluster) =>
    cluster.entities(writer, { store: world.store('a'), shards: 6 }),
  );
  await world.settle(ids.get('1').ask.write());
  world.kill('a');
  return world;
}

describe('a stored state of an earlier release', () => {
  const undone: string[] = [];
  const limit = { name: 'mail', atOnce: 1 };
  const threeSteps = jobOf(async (run) => {
    undone.length = 0;
    for (const name of ['a', 'b', 'c'])
      await run.step(name, () => {}, {
        undo: () => void undone.push(name),
        ...(name === 'c' && { limit }),
      });
  });

  test('is untracked only up to its first load, so a later step that never started is not undone', async () => {
    // A history of this size is written as events.
    const world = await storing(runWith({ lives: 1, entries: [done('a')], bytes: 5_000 }));
    const runs = await world.node('a', threeSteps);
    await world.settle(limits(world.cluster('a')).get(limit.name).pause());
    await world.settle(runs.get('1').status());
    await world.pass(5_000);
    const run = (await world.deploy(threeSteps)).get('1');
    expect(await world.settle(run.status())).toMatchObject({ state: 'queued', step: 'c' });
    await world.settle(run.cancel());
    await world.pass(15_000);
    expect(undone).toEqual(['b', 'a']);
  });

  test('resumes by itself if that release was stuck at a marker', async () => {
    const summary = { state: 'stuck', needsVersion: markerEntryVersion } as const;
    const world = await storing(runWith({ lives: 0, entries: [createStrictMarker(0, false)], summary }));
    const run = (await world.node('a', threeSteps)).get('1');
    await world.settle(run.status());
    await world.pass(1_000);
    expect(await world.settle(run.status())).toMatchObject({ state: 'done' });
  });

  test('continues although its function does what would make a new run stuck or wait', async () => {
    const world = await storing(runWith({ entries: [createStrictMarker(0, false), done('a')] }));
    const code = jobOf(async (run) => {
      void run.sleep('reminder', 86_400_000).then(String);
      for (const _ of [1, 2]) await world.sleep(1 + Math.random()).then(() => run.step('a', () => {}));
      return 'continued';
    });
    expect(await world.settle((await world.node('a', code)).get('1').result())).toBe('continued');
  });

  test('starts the missed run of a schedule that was retried like a run', async () => {
    const schedule = { token: 't', input: '""', count: 0 };
    const world = await storing(stateWith({ lives: 0, schedule, summary: { state: 'running' } }));
    const runs = await world.node('a', threeSteps);
    expect(await world.settle(runs.get('1').status())).toMatchObject({ state: 'stuck' });
    await world.jump(3_600_000);
    const statuses = await world.settle(Promise.all(['1', '1/t-1'].map((id) => runs.get(id).status())));
    expect(statuses).toMatchObject([{ state: 'scheduled' }, { state: 'done' }]);
  });

  test('is converted for queries before its first load, so that schedule is found as stuck', async () => {
    const schedule = { token: 't', input: '""', count: 0 };
    const world = await storing(stateWith({ lives: 0, schedule, summary: { state: 'running' } }));
    const runs = await world.node('a', threeSteps);
    world.loads.length = 0;
    // The first query computes the row, and the second reads it from the store.
    for (let count = 0; count < 2; count += 1) {
      const { items } = await world.settle(runs.find({ where: { state: 'stuck' } }));
      expect(items).toMatchObject([{ id: '1', state: 'stuck' }]);
      expect(await world.settle(runs.count({ where: { state: 'running' } }))).toBe(0);
      await world.pass(2_000);
    }
    expect(world.loads).not.toContain('job/1');
  });

  test('undoes the first step of a run that the previous release hands over from an untracked batch', async () => {
    const world = new World();
    const limited = jobOf((run) => run.step('a', never, { limit, undo: () => void undone.push('a') }));
    const runs = await world.node('a', limited);
    await world.settle(limits(world.cluster('a')).get(limit.name).pause());
    const adopting = protocol('job', { 'workflow-adopt': ask<object, void>() });
    const request = { round, isDelayed: false, changes: [{ is: 'life' }] };
    await world.settle(world.cluster('a').entities(adopting).get('1').ask['workflow-adopt'](request));
    undone.length = 0;
    await world.settle(runs.get('1').cancel());
    await world.settle(limits(world.cluster('a')).get(limit.name).resume());
    await world.pass(15_000);
    expect(undone).toEqual(['a']);
  });
});

test("a run accepts the previous release's other names of its messages", async () => {
  const world = new World();
  const runs = await world.node(
    'a',
    jobOf(async (run) => [run.startedBy, (await run.until('note')).sentBy]),
  );
  const previous = protocol('job', {
    'workflow-start-as': ask<object, unknown>(),
    'workflow-send-as': ask<object, unknown>(),
  });
  const { ask: send } = world.cluster('a').entities(previous).get('1');
  await world.settle(send['workflow-start-as']({ input: '', subject: 'ada' }));
  await world.settle(send['workflow-send-as']({ name: 'note', key: 'k', payload: '', subject: 'bob' }));
  expect(await world.settle(runs.get('1').result())).toEqual(['ada', 'bob']);
});
