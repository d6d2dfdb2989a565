// The tests of states that were stored with explicit saves, and of keys that were stored under other rules.

import { reliable } from '@actor/core';
import { expect, test } from 'vitest';
import type { ArchiveCopy } from './data-archive-copy.ts';
import { eventually, longTimeout } from './data-copy.ts';

const withKey = (key: string) => ({ key, ...longTimeout });

/**
 * The registers, the sensor and the clock were `actor()`s with a store. A register saved its owner, and recorded what was
 * added to it. From release 7e99e9b5 on, one register was deleted, and one has two reminders.
 */
export function testRegisters({ node, observed, callsOf }: ArchiveCopy): void {
  const register = (id: string) => node().registers.registers.get(id);
  const read = (id: string) => register(id).ask.read(undefined, longTimeout);

  test('states that were saved, recorded, or both are restored, and can be changed', async () => {
    expect(await read('saved')).toEqual({ owner: 'ada', sum: 0 });
    expect(await read('recorded')).toEqual({ owner: '', sum: 7 });
    expect(await read('größer 🙂')).toEqual({ owner: 'zoë', sum: 3 });
    await reliable(register('größer 🙂')).tell.rename('ann', longTimeout);
    await reliable(register('größer 🙂')).tell.add(4, longTimeout);
    expect(await read('größer 🙂')).toEqual({ owner: 'ann', sum: 7 });
  });

  test('the keys of a save and of an event still deduplicate', async () => {
    await reliable(register('saved')).tell.rename('eve', withKey('rename'));
    for (const amount of [1, 2, 4, 8])
      await reliable(register('recorded')).tell.add(amount, withKey(`add-${amount}`));
    expect([await read('saved'), await read('recorded')]).toMatchObject([{ owner: 'ada' }, { sum: 15 }]);
  });

  test('a singleton continues from its saved state', async () => {
    expect(await node().registers.clock.ask.tick(undefined, longTimeout)).toBe(3);
  });

  test('a remembered entity is reactivated', () =>
    eventually(() => expect(callsOf('sensor')).toContain('start')));

  if (!observed.parts.includes('reminders')) return;

  test('a deleted entity stays deleted', async () => {
    expect(await read('deleted')).toEqual({ owner: '', sum: 0 });
  });

  test('a due reminder is delivered once, and a later one is kept', async () => {
    await eventually(() => expect(callsOf('reminded')).toEqual(['add 10']));
    await eventually(async () =>
      expect(await node().registers.registers.reminders('reminded')).toMatchObject([{ name: 'distant' }]),
    );
    expect(await read('reminded')).toEqual({ owner: '', sum: 10 });
  });
}

/** No release has called `upgrade()` on this data, and the lock `audit` was still held. */
export function testCluster({ node, observed, callsOf }: ArchiveCopy): void {
  const register = (id: string) => node().registers.registers.get(id);

  test('new lock tokens and entity epochs are higher than those that the release issued', async () => {
    const lock = await node().cluster.lock('audit', longTimeout);
    await lock.release();
    expect(lock.token).toBeGreaterThan(observed.lockToken);
    expect(await register('saved').ask.epoch(undefined, longTimeout)).toBeGreaterThan(observed.epoch);
  });

  test('a handler can set a reminder, and the stored states and reminders remain', async () => {
    await register('saved').ask.addLater(5, longTimeout);
    await eventually(() => expect(callsOf('saved')).toEqual(['add 5']));
    expect(await register('saved').ask.read(undefined, longTimeout)).toEqual({ owner: 'ada', sum: 5 });
    expect(await node().registers.registers.reminders('reminded', longTimeout)).toMatchObject(
      observed.parts.includes('reminders') ? [{ name: 'distant' }] : [],
    );
  });
}

/** What each box holds. The value `instance` was an instance of a class, and `bare` had no prototype. */
const boxedValues = {
  date: new Date(0),
  map: new Map([[{ k: 1 }, [2]]]),
  set: new Set([{ a: 1 }]),
  bigint: 2n ** 70n,
  regexp: /a/g,
  error: new RangeError('x'),
  bytes: Uint8Array.of(1),
  floats: Float64Array.of(1.5),
  url: 'http://a/b',
  instance: { cents: 5 },
  sparse: [1, undefined, 3],
  nan: NaN,
  bare: {},
  twice: [{ n: 1 }, { n: 1 }],
  missing: undefined,
};

/** The PostgreSQL stores of the early releases have converted or rejected these. */
const binaryValues = { buffer: Buffer.from('a'), arrayBuffer: new ArrayBuffer(2) };

/** Boxes and purses were `entity()`s, or `actor()`s in the releases without that function. */
export function testSavedForms({ node, backend }: ArchiveCopy): void {
  test.each(Object.entries({ ...boxedValues, ...(backend !== 'postgres' && binaryValues) }))(
    'a saved state with the value "%s" can be changed',
    async (id, value) => {
      const box = node().savedForms.boxes.get(id);
      expect(await box.ask.open(undefined, longTimeout)).toEqual({ opened: 1, value });
    },
  );

  test('a migrate step converts the state that a codec has stored', async () => {
    expect(await node().savedForms.purses.get('ada').ask.add(1, longTimeout)).toBe(701);
  });
}

/**
 * Each counter has handled an ask with the key `ask`, and then tells with the keys from `key-0` on. `time` and
 * `timeAndCount` had that `deduplicateBy` and one day as `deduplicateForMs`. `largeCount` had 5,000 as `receiptsMax`.
 */
export function testCounters({ node }: ArchiveCopy): void {
  test.each([
    ['time', 1_100],
    ['timeAndCount', 1_100],
    ['largeCount', 1_500],
  ] as const)('all keys of the counter "%s" deduplicate, also after a new one', async (name, count) => {
    const counter = reliable(node().counters[name].get('1'));
    for (const key of ['today', 'key-0', 'key-99', 'key-499', 'key-500', `key-${count - 1}`])
      await counter.tell.add(undefined, withKey(key));
    expect(await counter.ask.next(undefined, withKey('ask'))).toBe(1);
    expect(await counter.ask.next(undefined, longTimeout)).toBe(count + 3);
  });
}
