import { type ClusterManager, defineApp } from '@actor/cluster';
import { ask, durable, live, protocol, refuse } from '@actor/core';
import { sleepOn, type TestCluster, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { callEveryMatch, manyEntities } from '../src/index.ts';
import { device, index } from './fleet.ts';

/** Each page arrives a second late, so that a test can change an entity between the query and the call. */
const host = defineApp((cluster) => {
  const hosted = manyEntities(cluster, device, { index });
  const devices: typeof hosted = {
    ...hosted,
    find: (query) => hosted.find(query).then((page) => sleepOn(cluster, 1_000).then(() => page)),
  };
  return {
    devices,
    repairs: callEveryMatch(cluster, devices, {
      name: 'repair',
      call: 'setAmps',
      undo: 'setAmps',
      waveSize: 2,
    }),
    raises: callEveryMatch(cluster, devices, {
      name: 'raise',
      call: 'addAmps',
      undo: 'takeAmp',
      waveSize: 2,
      refusalsMax: 1,
    }),
    erasures: callEveryMatch(cluster, devices, { name: 'erase', call: 'erase' }),
  };
});
const afterFirstQueryMs = 1_500;

type Body = (sim: TestCluster<ReturnType<typeof host>>, amps: () => Promise<number[]>) => Promise<void>;

const withDevices = (ids: string[], body: Body, expectedErrors: RegExp[] = []) =>
  testCluster({ host, standalone: true, expectedErrors }, async (sim) => {
    for (const id of ids) await sim.app.devices.get(id).ask.change({ tenant: 'acme', amps: 6 });
    await body(sim, () =>
      Promise.all(ids.map(async (id) => (await live(sim.app.devices.get(id)).state().get()).amps)),
    );
  });

test('a repair skips a device that has changed since the query', () =>
  withDevices(['a', 'b'], async ({ app, sleep }, amps) => {
    await app.repairs.get('r').start({ where: { tenant: 'acme', amps: 6 }, payload: 32 });
    await sleep(afterFirstQueryMs);
    await app.devices.get('b').ask.setAmps(10);
    expect(await app.repairs.get('r').result()).toMatchObject({ total: 2, called: 1, skipped: 1 });
    expect(await amps()).toEqual([32, 10]);
  }));

test('an erasure skips a device that has moved to another tenant since the query', () =>
  withDevices(['a', 'b'], async ({ app, sleep }) => {
    await app.erasures.get('e').start({ where: { tenant: 'acme' } });
    await sleep(afterFirstQueryMs);
    await app.devices.get('b').ask.change({ tenant: 'other' });
    expect(await app.erasures.get('e').result()).toEqual({ total: 2, called: 1, skipped: 1, refused: 0 });
    expect((await app.devices.find()).items).toEqual([{ id: 'b', tenant: 'other', amps: 6 }]);
  }));

test('a deleted entity is not created again, although its initial state matches', () =>
  withDevices(['a', 'b'], async ({ app, sleep }) => {
    await app.repairs.get('r').start({ where: {}, payload: 32 });
    await sleep(afterFirstQueryMs);
    await app.devices.delete('b');
    expect(await app.repairs.get('r').result()).toMatchObject({ called: 1, skipped: 1 });
    expect(await app.devices.exists('b')).toBe(false);
  }));

test('an entity that its call moves within a range is called once', () =>
  withDevices([...'abcde'], async ({ app }, amps) => {
    await app.devices.get('c').ask.setAmps(20);
    await app.raises.get('r').run({ where: { tenant: 'acme', amps: { from: 6, before: 20 } }, payload: 1 });
    expect(await amps()).toEqual([7, 7, 20, 7, 7]);
  }));

test('one refusal too many cancels the run, which undoes exactly the calls that succeeded', () =>
  withDevices(['a', 'b', 'c', 'locked-1', 'locked-2', 'x', 'y'], async ({ app }, amps) => {
    await expect(app.raises.get('r').run({ where: { tenant: 'acme' }, payload: 1 })).rejects.toThrow(
      /2 entities refused/,
    );
    expect(await amps()).toEqual([6, 6, 6, 6, 6, 6, 6]);
  }));

test.each([3_500, 60_000])('undo() after %i ms restores all but a newer value, and can be repeated', (ms) =>
  withDevices([...'abcdefg'], async ({ app, sleep }, amps) => {
    await app.repairs.get('r').start({ where: { amps: 6 }, payload: 32 });
    await sleep(ms);
    expect((await app.repairs.get('r').status()).progress).toMatchObject({
      total: 7,
      called: ms < 5_000 ? 4 : 7,
    });
    await app.devices.get('b').ask.setAmps(10);
    await Promise.all([app.repairs.undo('r'), app.repairs.undo('r')]);
    await app.repairs.undo('r');
    expect(await amps()).toEqual([6, 10, 6, 6, 6, 6, 6]);
  }),
);

test('undo() rejects if it has nothing to undo with', () =>
  withDevices([], async ({ app }) => {
    await expect(app.repairs.undo('typo')).rejects.toThrow(/has not started/);
    await expect(app.erasures.undo('e')).rejects.toThrow(/no undo option/);
  }));

test('a mistyped input names its cause, and changes nothing', () =>
  withDevices(
    ['a'],
    async ({ app }, amps) => {
      const inputs = [
        [{ payload: 32 }, /where: expected an object/],
        [{ where: { tenant: {} }, payload: 32 }, /where.tenant/],
        [{ where: { tenant: undefined }, payload: 32 }, /where.tenant/],
        [{ where: { amps: { from: 1, before: undefined } }, payload: 32 }, /where.amps/],
        [{ where: { amps: { from: 1, to: 5 } }, payload: 32 }, /where.amps/],
        [{ where: {}, amps: 6, payload: 32 }, /amps: expected only/],
        [{ where: {}, payload: '32' }, /payload: .*number/],
        [{ where: { tennant: 'acme' }, payload: 32 }, /tennant/],
      ] as const;
      for (const [at, [input, cause]] of inputs.entries())
        await expect(app.repairs.get(`${at}`).run(input as never)).rejects.toThrow(cause);
      expect(await amps()).toEqual([6]);
    },
    [/tennant|where.amps/],
  ));

test('the types and the options reject entities without the check, and unsuitable asks', async () => {
  const start = (body: (cluster: ClusterManager) => unknown) =>
    testCluster({ host: defineApp(body), standalone: true }, () => {});
  await expect(
    start((cluster) => {
      const unchecked = cluster.entities(device, { index });
      // @ts-expect-error
      callEveryMatch(cluster, unchecked, { name: 'a', call: 'erase' });
    }),
  ).rejects.toThrow(/manyEntities/);
  await expect(
    start((cluster) => {
      const devices = manyEntities(cluster, device, { index });
      // @ts-expect-error the reply of `erase` is not a number
      callEveryMatch(cluster, devices, { name: 'a', call: 'erase', undo: 'setAmps' });
      // @ts-expect-error
      callEveryMatch(cluster, devices, { name: 'b', call: 'state' });
    }),
  ).rejects.toThrow(/must name an ask/);
});

test("a caller can't choose another ask by imitating the input of a child run", () =>
  withDevices(['a'], async ({ app }) => {
    const plan = { call: 'erase', waveSize: 1 };
    const pass = { where: {}, plan, progress: {}, wavesLeft: 1, undoId: 'x' };
    for (const input of [{ callPass: pass }, { waves: pass, callPass: pass }, { waves: pass }])
      await expect(app.repairs.get('r').run(input as never)).rejects.toThrow(/where: expected|undo log/);
    expect(await app.devices.exists('a')).toBe(true);
  }));

test('undo() rejects for a run that was cancelled without its undos', () =>
  withDevices([...'abcdefg'], async ({ app, sleep }) => {
    await app.repairs.get('r').start({ where: {}, payload: 32 });
    await sleep(3_500);
    await app.repairs.get('r').cancel('stop', { undo: false });
    await expect(app.repairs.undo('r')).rejects.toThrow(/undo: false/);
  }));

test('a run with a reused id undoes only its own calls', () =>
  withDevices(['a'], async ({ app }, amps) => {
    for (const payload of [10, 20, 30]) {
      await app.repairs.get('r').run({ where: {}, payload });
      if (payload !== 20) await app.repairs.undo('r');
      await app.repairs.get('r').delete();
    }
    expect(await amps()).toEqual([20]);
  }));

const Note = protocol('note', {
  write: ask<string, string, { banned: void }>(),
  read: ask(z.void(), z.string()),
});
const note = durable(Note, {
  state: () => ({ text: '', starts: 0 }),
  onStart: ({ state }) => void (state.starts += 1),
  on: {
    write({ state }, text) {
      const before = state.text;
      if (text === 'first' && before !== '') throw refuse(Note, 'banned');
      state.text = text;
      return before;
    },
    read: ({ state }) => state.text,
  },
});
const hostNotes = (undo?: 'write') =>
  defineApp((cluster) => {
    const notes = manyEntities(cluster, note, {});
    const options = {
      name: 'edit',
      call: 'write',
      undo,
      waveSize: 12,
      pauseMs: 60_000,
      runs: { stepsMax: 1 },
    } as const;
    return { notes, edits: callEveryMatch(cluster, notes, options) };
  });
const withNotes = (
  texts: Record<string, string>,
  body: (sim: TestCluster<ReturnType<ReturnType<typeof hostNotes>>>) => Promise<void>,
) =>
  testCluster({ host: hostNotes('write'), standalone: true }, async (sim) => {
    for (const [id, text] of Object.entries(texts)) await sim.app.notes.get(id).ask.write(text);
    await body(sim);
  });
const twoWaves = [...'abcdefghijklm'];

test("undo() counts refusals, and doesn't start a deleted entity whose onStart writes", () =>
  withNotes({ a: 'old', b: 'first', c: 'old' }, async ({ app: { notes, edits } }) => {
    const result = await edits.get('r').run({ where: {}, payload: 'new' });
    await notes.delete('c');
    const undone = await edits.undo('r');
    expect(await notes.exists('c')).toBe(false);
    expect(result).toEqual({ total: 3, called: 3, skipped: 0, refused: 0 });
    expect(undone).toEqual({ total: 3, called: 1, skipped: 1, refused: 1 });
  }));

test('a run with the longest ids, payloads and replies is undone', () => {
  const texts = Object.fromEntries(twoWaves.map((id) => [id.padStart(1_024, '-'), id.repeat(9_900)]));
  return withNotes(texts, async ({ app: { notes, edits } }) => {
    const run = edits.get('r'.repeat(1_024));
    const input = { where: {}, payload: 'x'.repeat(9_960) };
    expect(await run.run(input, { timeoutMs: Infinity })).toMatchObject({ called: 13 });
    await edits.undo(run.id);
    for (const [id, text] of Object.entries(texts)) expect(await notes.get(id).ask.read()).toBe(text);
  });
});

test('a run keeps its undo when a deploy removes the option', () =>
  withNotes(Object.fromEntries(twoWaves.map((id) => [id, 'old'])), async (sim) => {
    await sim.app.edits.get('r').start({ where: {}, payload: 'new' });
    await sim.sleep(1_000);
    const { app } = await sim.deploy(hostNotes());
    await app.edits.get('r').cancel();
    await expect(app.edits.get('r').result()).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(await app.notes.get('a').ask.read()).toBe('old');
  }));
