import {
  actor,
  ActorError,
  durable,
  memoryStateStore,
  message,
  protocol,
  tell,
  refuse,
  type ReminderTime,
  type StateStore,
} from '@actor/core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager, EntitiesOf } from '../../src/index.ts';
import { Bell } from './bell-contract.ts';
import { reminderStore, type ReminderStore } from './reminder-store.ts';
import { LogRecorder, World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle, advance } = simulatedTime(() => world.simulation);
const [second, minute, hour, day] = [1_000, 60_000, 3_600_000, 86_400_000];

/** The reminders that have fired, in order, each with the time on the node's clock. */
let fired: { readonly what: string; readonly atMs: number }[] = [];
beforeEach(() => (fired = []));
const firedPayloads = (): string[] => fired.map(({ what }) => what);

const bell = durable(Bell, {
  state: () => ({ count: 0 }),
  on: {
    set: (ctx, { name, time, what = name }) => ctx.remind(name, time, message('ring', what)),
    forget: (ctx, name) => ctx.forget(name),
    wait: async (_, ms) => new Promise<void>((resolve) => void world.simulation.after(ms, resolve)),
    ring(ctx, what) {
      fired.push({ what, atMs: ctx.now() });
      if (what.startsWith('fail')) throw new Error('out of paper');
      if (what === 'refuse') throw refuse(Bell, 'busy');
      if (what === 'enough') ctx.forget('enough');
      if (what === 'again' && ctx.state.count < 3)
        ctx.remind('again', { afterMs: 0 }, message('ring', 'again'));
      ctx.state.count += 1;
    },
    count: (ctx) => ctx.state.count,
    tune: () => {},
  },
});

describe.each(['by its entity', 'through a handle'])('a reminder that is set %s', (way) => {
  let node: ClusterManager;
  let bells: EntitiesOf<typeof Bell>;
  let store: StateStore;
  let fixture: ReminderStore;
  const log = new LogRecorder();
  beforeEach(async () => {
    log.lines.length = 0;
    fixture = reminderStore({ valueMaxBytes: 100_000 });
    ({ store } = fixture);
    // Rare heartbeats make the simulated hours pass faster.
    node = await world.start('a', { joinAddresses: [], heartbeatIntervalMs: minute, logger: log.logger });
    const kept = { store: () => store, stateLoss: 'accepted' } as const;
    bells = node.entities(bell, { shards: 4, passivateAfterMs: second, ...kept });
  });
  const set = (name: string, time: ReminderTime, what?: string): Promise<void> =>
    settle(
      way === 'through a handle'
        ? bells.remind('7', name, time, message('ring', what ?? name))
        : bells.get('7').ask.set({ name, time, what }),
    );
  const forget = (name: string): Promise<void> =>
    settle(way === 'through a handle' ? bells.forget('7', name) : bells.get('7').ask.forget(name));

  const now = (): number => world.seat('a').runtime.wallMs();

  test('a reminder activates a passivated entity once, and not before it is due', async () => {
    const dueMs = now() + 40 * day;
    await set('late', { at: new Date(dueMs) });
    await set('soon', { afterMs: minute });
    await advance(minute - second);
    expect(fired).toEqual([]);
    world.seat('a').runtime.jump(40 * day - hour);
    await advance(2 * hour);
    expect(firedPayloads()).toEqual(['soon', 'late']);
    expect((fired[1]?.atMs ?? 0) - dueMs).toBeGreaterThanOrEqual(0);
    expect((fired[1]?.atMs ?? 0) - dueMs).toBeLessThan(second);
  });

  test('a reminder replaces one with the same name, and does not fire after forget()', async () => {
    await set('a', { afterMs: minute }, 'first');
    await set('a', { afterMs: 2 * minute }, 'second');
    await set('b', { afterMs: minute });
    await forget('b');
    await forget('never set');
    await advance(hour);
    expect(firedPayloads()).toEqual(['second']);
  });

  test('a forgotten reminder does not fire, even if it was already queued behind another message', async () => {
    await set('a', { afterMs: second });
    const waited = bells.get('7').ask.wait(10 * second, { timeoutMs: minute });
    await advance(5 * second);
    await settle(bells.forget('7', 'a'));
    await settle(waited);
    await advance(minute);
    expect(fired).toEqual([]);
  });

  test('a cron reminder follows its timezone, and fires once when daylight saving starts or ends', async () => {
    const { runtime } = world.seat('a');
    runtime.jump(Date.UTC(2026, 2, 28, 0) - now());
    await set('night', { cron: '30 2 * * *', timezone: 'Europe/Berlin' });
    for (const date of ['03-28', '03-29', '03-30', '10-24', '10-25', '10-26']) {
      runtime.jump(Date.parse(`2026-${date}T00:00Z`) - now());
      await advance(2 * hour);
    }
    const minutes = fired.map(({ atMs }) => new Date(atMs).toISOString().slice(5, 16));
    expect(minutes).toEqual([
      ...['03-28T01:30', '03-29T01:00', '03-30T00:30'],
      // The reminder fires once for the half year that the clock has skipped.
      ...['10-24T00:00', '10-24T00:30', '10-25T00:30', '10-26T01:30'],
    ]);
  });

  test('a reminder fires on time and only once when the clock is changed', async () => {
    const { runtime } = world.seat('a');
    await set('noon', { at: now() + 10 * hour });
    runtime.jump(9 * hour);
    await advance(hour - minute);
    expect(fired).toEqual([]);
    runtime.jump(-2 * hour);
    await advance(2 * hour);
    expect(fired).toEqual([]);
    await advance(2 * minute);
    runtime.jump(-hour);
    await advance(2 * hour);
    expect(firedPayloads()).toEqual(['noon']);
  });

  test('a reminder fires soon after the machine was suspended past its due time', async () => {
    await set('a', { afterMs: hour });
    world.simulation.pause('a', 10 * hour, { suspended: true });
    await advance(10 * hour + 15 * second);
    expect(firedPayloads()).toEqual(['a']);
  });

  test('a recurring reminder stays on schedule after the clock was temporarily a year ahead', async () => {
    const { runtime } = world.seat('a');
    await set('hourly', { cron: '0 * * * *' });
    runtime.jump(365 * day);
    await advance(3 * hour);
    fired = [];
    runtime.jump(-365 * day);
    await advance(3 * hour + minute);
    expect(fired).toHaveLength(3);
  });

  test('a failing reminder is attempted ten times with exponential backoff, and is then reported as failed', async () => {
    await set('fail', { afterMs: 0 });
    await advance(3 * hour);
    const pauses = fired
      .slice(1)
      .map(({ atMs }, index) => Math.round((atMs - (fired[index]?.atMs ?? 0)) / second));
    expect(pauses).toEqual([5, 10, 20, 40, 80, 160, 320, 640, 1_280]);
    expect(await settle(bells.reminders('7'))).toEqual([
      expect.objectContaining({
        name: 'fail',
        message: { name: 'ring', payload: 'fail' },
        dueMs: undefined,
        failures: 10,
        failure: expect.stringContaining('out of paper'),
      }),
    ]);
    expect(node.inspect().entities).toMatchObject([{ kind: 'bell', reminders: 1, failedReminders: 1 }]);
    const warnings = log.at('warn').filter((line) => line.includes('reminder'));
    expect(warnings).toEqual(['a reminder keeps failing, and is listed as failed work']);
  });

  test('a frequently recurring reminder does not make its entity’s state grow', async () => {
    let stateBytes = 0;
    const save = store.save.bind(store);
    store.save = (key, value, ...rest) => {
      if (key === 'bell/7') stateBytes = value.length;
      return save(key, value, ...rest);
    };
    await set('often', { cron: '* * * * * *' });
    await advance(10 * minute);
    expect(fired.length).toBeGreaterThan(590);
    expect(stateBytes).toBeLessThan(5_000);
  });

  test('overdue reminders fire in the order of their due times', async () => {
    const names = Array.from({ length: 200 }, (_, number) => `${number}`);
    await settle(
      Promise.all(
        names.map((name) =>
          bells.remind('7', name, { at: now() + day - Number(name) }, message('ring', name)),
        ),
      ),
    );
    world.seat('a').runtime.jump(2 * day);
    await advance(minute);
    expect(firedPayloads()).toEqual(names.toReversed());
  });

  test('a reminder waits out a long store outage, and then fires once', async () => {
    await set('a', { afterMs: minute });
    const load = store.load.bind(store);
    store.load = () => Promise.reject(new Error('ECONNREFUSED'));
    await advance(3 * hour);
    expect(fired).toEqual([]);
    expect(await settle(bells.reminders('7'))).toMatchObject([
      { dueMs: expect.any(Number), failures: 0, failure: expect.stringContaining('ECONNREFUSED') },
    ]);
    store.load = load;
    await advance(minute);
    expect(firedPayloads()).toEqual(['a']);
    expect(await settle(bells.reminders('7'))).toEqual([]);
  });

  test('remind() retries if the store rejects the first write with ACTOR_LEASE_LOST', async () => {
    fixture.onWrite = () => {
      fixture.onWrite = (write) => write();
      return Promise.reject(new ActorError('ACTOR_LEASE_LOST', 'The key has not been loaded.'));
    };
    await settle(bells.remind('7', 'a', { afterMs: minute }, message('ring', 'a')));
    await advance(hour);
    expect(firedPayloads()).toEqual(['a']);
  });

  test('a reminder fires only once if its remind() request is retried after the reminder has already fired', async () => {
    fixture.onWrite = async (write) => {
      await write();
      if (fired.length === 0) throw new ActorError('ACTOR_LEASE_LOST', 'Another node owns the key.');
    };
    await settle(bells.remind('7', 'a', { afterMs: 10 }, message('ring', 'a')));
    await advance(hour);
    expect(firedPayloads()).toEqual(['a']);
  });

  test('a reminder does not fire again if the store fails while its outcome is being stored', async () => {
    await set('a', { afterMs: minute });
    fixture.onWrite = () => Promise.reject(new Error('ECONNREFUSED'));
    await advance(hour);
    fixture.onWrite = (write) => write();
    await advance(hour);
    expect(await settle(bells.get('7').ask.count())).toBe(1);
    expect(await settle(bells.reminders('7'))).toEqual([]);
  });

  test('reminders that are set concurrently share a write', async () => {
    await settle(bells.remind('7', 'first', { afterMs: hour }, message('ring', 'x')));
    let writes = 0;
    fixture.onWrite = (write) => {
      writes += 1;
      return write();
    };
    const names = Array.from({ length: 50 }, (_, number) => `${number}`);
    await settle(
      Promise.all(names.map((name) => bells.remind('7', name, { afterMs: hour }, message('ring', name)))),
    );
    expect(writes).toBeLessThan(5);
  });

  test('a recurring reminder that fails is retried with a backoff, and then at each scheduled time', async () => {
    await set('fail', { cron: '0 * * * *' });
    await advance(4 * hour);
    const minutes = fired.map(({ atMs }) => Math.floor((atMs % hour) / minute));
    expect(minutes).toEqual([0, 0, 0, 0, 1, 2, 5, 10, 21, 42, 0, 0, 0]);
    expect(await settle(bells.reminders('7'))).toMatchObject([
      { dueMs: expect.any(Number), failure: expect.stringContaining('out of paper') },
    ]);
  });

  test('a reminder whose handler refuses it counts as handled', async () => {
    await set('refuse', { afterMs: 0 });
    await advance(hour);
    expect(firedPayloads()).toEqual(['refuse']);
    expect(await settle(bells.reminders('7'))).toEqual([]);
    expect(log.at('warn')).toEqual([]);
  });

  test('deleting an entity deletes its reminders', async () => {
    await set('a', { afterMs: minute });
    await settle(bells.delete('7'));
    await advance(hour);
    expect(fired).toEqual([]);
    expect(await settle(bells.reminders('7'))).toEqual([]);
  });

  test('a reminder survives a failed deletion of its entity', async () => {
    await set('a', { afterMs: minute });
    store.save = store.delete = () => Promise.reject(new Error('no'));
    await expect(settle(bells.delete('7'))).rejects.toThrow('no');
    await advance(hour);
    expect(firedPayloads()).toContain('a');
  });

  test('the handle sets, lists and forgets reminders without activating the entity', async () => {
    const atMs = now() + hour;
    await settle(bells.remind('8', 'a', { at: new Date(atMs) }, message('ring', 'outside')));
    await settle(
      bells.remind('8', 'b', { cron: '0 9 * * MON', timezone: 'Asia/Tokyo' }, message('ring', 'b')),
    );
    expect(await settle(bells.reminders('8'))).toMatchObject([
      { name: 'a', message: { name: 'ring', payload: 'outside' }, dueMs: atMs, failures: 0 },
      { name: 'b', cron: '0 9 * * MON', timezone: 'Asia/Tokyo' },
    ]);
    await settle(bells.forget('8', 'b'));
    expect(node.inspect().entities).toMatchObject([{ count: 0, reminders: 1, failedReminders: 0 }]);
    await advance(2 * hour);
    expect(firedPayloads()).toEqual(['outside']);
  });

  test('allReminders() returns the reminders of all entities', async () => {
    const ids = Array.from({ length: 300 }, (_, number) => `order-${number}`);
    await settle(Promise.all(ids.map((id) => bells.remind(id, 'a', { afterMs: day }, message('ring', id)))));
    const found: string[] = [];
    const collect = async (): Promise<void> => {
      for await (const { id, message: sent } of bells.allReminders())
        found.push(`${id} ${String(sent.payload)}`);
    };
    await settle(collect());
    expect(found.toSorted()).toEqual(ids.map((id) => `${id} ${id}`).toSorted());
  });

  test.each([
    [
      'an invalid cron expression',
      { cron: '61 * * * *' },
      'cron: "61 * * * *" is invalid: Invalid value for minute: 61',
    ],
    [
      'a cron expression that never matches',
      { cron: '0 0 30 2 *' },
      'cron: the expression never matches a future time',
    ],
    ['an unknown timezone', { cron: '0 9 * * *', timezone: 'Mars/One' }, 'timezone: "Mars/One"'],
    ['a negative delay', { afterMs: -1 }, 'afterMs: '],
    ['an invalid date', { at: new Date('yesterday') }, 'at: '],
    ['two times', { at: 5, afterMs: 5 }, 'time: '],
    ['a missing time', {}, 'time: '],
  ])('remind() rejects %s', async (_, time, why) => {
    const refused = settle(bells.remind('7', 'a', time as ReminderTime, message('ring', 'x')));
    await expect(refused).rejects.toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringContaining(why),
    });
  });

  test('remind() rejects a message that can’t be sent, and an invalid name', async () => {
    const remind = (name: string, what: ReturnType<typeof message>): Promise<void> =>
      settle(bells.remind('7', name, { afterMs: 1 }, what));
    await expect(remind('a', message('rang'))).rejects.toMatchObject({ code: 'ACTOR_UNKNOWN_MESSAGE' });
    await expect(remind('a', message('tune', 'high'))).rejects.toMatchObject({
      code: 'ACTOR_PAYLOAD_INVALID',
      message: expect.stringContaining('no number'),
    });
    await expect(remind('a', message('ring', { x: [() => {}] }))).rejects.toMatchObject({
      code: 'ACTOR_NOT_SERIALIZABLE',
      details: { path: 'payload.message.payload.x[0]' },
    });
    await expect(remind('', message('ring'))).rejects.toMatchObject({ details: { path: 'name' } });
    await expect(settle(bells.forget('7', undefined as never))).rejects.toMatchObject({
      details: { path: 'name' },
    });
  });

  test('remind() rejects at the size limit, and succeeds again after the other reminders have fired', async () => {
    const ids = Array.from({ length: 1_000 }, (_, number) => `${number}`);
    const setAll = (): Promise<PromiseSettledResult<void>[]> =>
      settle(
        Promise.allSettled(
          ids.map((id) => bells.remind('7', id, { afterMs: minute }, message('ring', 'x'.repeat(100)))),
        ),
      );
    const first = await setAll();
    const kept = first.filter(({ status }) => status === 'fulfilled').length;
    expect(kept).toBeGreaterThan(150);
    expect(first.find(({ status }) => status === 'rejected')).toMatchObject({
      reason: { code: 'ACTOR_STORAGE_FULL', details: { limitBytes: 50_000 } },
    });
    await advance(hour);
    expect(fired).toHaveLength(kept);
    expect((await setAll()).filter(({ status }) => status === 'fulfilled')).toHaveLength(kept);
  });
});

describe('a reminder that its own handler changes', () => {
  let bells: EntitiesOf<typeof Bell>;
  beforeEach(async () => {
    const node = await world.start('a', { joinAddresses: [], heartbeatIntervalMs: minute });
    bells = node.entities(bell, {
      shards: 4,
      passivateAfterMs: second,
      store: memoryStateStore(),
      stateLoss: 'accepted',
    });
  });
  const set = (name: string, time: ReminderTime): Promise<void> =>
    settle(bells.get('7').ask.set({ name, time }));

  test('a reminder in the past fires immediately, and its handler can set it again', async () => {
    await set('again', { at: 0 });
    await advance(second);
    expect(firedPayloads()).toEqual(['again', 'again', 'again', 'again']);
  });

  test('a recurring reminder ends when its handler forgets it, and that handler’s change is stored', async () => {
    await set('enough', { cron: '*/10 * * * *' });
    await advance(hour);
    expect(firedPayloads()).toEqual(['enough']);
    expect(await settle(bells.get('7').ask.count())).toBe(1);
  });
});

test('entities without a store reject reminders with an error that names the store option', async () => {
  const node = await world.start('a', { joinAddresses: [] });
  const bells = node.entities(actor(protocol('bell', { ring: tell<string>() }), { on: { ring() {} } }));
  const why = { code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining('store') };
  const set = bells.remind('7', 'a', { afterMs: 1 }, message('ring', 'a'));
  await expect(settle(set)).rejects.toMatchObject(why);
});
