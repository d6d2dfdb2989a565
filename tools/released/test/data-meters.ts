// The tests of the stored data for expiring keys and long backoffs. `data/write-meters.ts` shows what their data contains.

import { reliable } from '@actor/core';
import { expect, test } from 'vitest';
import { withTravel } from '../data/deployment.ts';
import type { ObservedTravel } from '../data/fixture.ts';
import { keyCounts, longBackoffFailures } from '../data/write-meters.ts';
import { eventually, longTimeout, type OpenCopy } from './data-copy.ts';

const withKey = (key: string) => ({ key, ...longTimeout });

/** Sends a new key and then the oldest and the newest stored one, and returns how many of the three took effect. */
async function repeatTells(copy: OpenCopy, type: 'meters' | 'counters', id: string, count: number) {
  const ref = withTravel(copy.node())[type].get(id);
  // A key in a state is dropped by the first write after its expiry.
  for (const key of ['today', 'key-0', `key-${count - 1}`]) await reliable(ref).tell.add(1, withKey(key));
  return (await ref.ask.total(undefined, longTimeout)) - count;
}

/** Like {@link repeatTells}, but returns the replies. */
async function repeatAsks(copy: OpenCopy, id: string, count: number): Promise<number[]> {
  const { ask } = reliable(withTravel(copy.node()).meters.get(`${id}-asks`));
  const replies: number[] = [];
  for (const key of ['today', 'key-0', `key-${count - 1}`]) replies.push(await ask.charge(1, withKey(key)));
  return replies;
}

async function expectBillsOnce({ node, waitForCall, callNames }: OpenCopy, id: string, amounts: number[]) {
  const names = amounts.map((amount) => `${id} bill ${amount}`);
  for (const name of names) await waitForCall(name);
  const total = await withTravel(node()).meters.get(id).ask.total(undefined, longTimeout);
  expect(total).toBe(amounts.reduce((sum, amount) => sum + amount));
  expect(callNames().filter((name) => name.startsWith(`${id} `))).toEqual(names);
}

export function testMeters(copy: OpenCopy, { backoff }: ObservedTravel): void {
  test.each(Object.entries(keyCounts))('keys that will expire still deduplicate (%s)', async (id, count) => {
    expect(await repeatTells(copy, 'meters', id, count)).toBe(1);
    expect(await repeatTells(copy, 'counters', id, count)).toBe(1);
    expect(await repeatAsks(copy, id, count)).toEqual([count + 1, 1, count]);
  });

  test('an outbox message in a long backoff reaches the fixed handler at once, before the one behind it', async () => {
    expect(backoff.messages[0]?.attempts).toBe(longBackoffFailures);
    await expectBillsOnce(copy, 'message-backoff', [1, 2]);
  });
}

export function testMetersThreeDaysLater(copy: OpenCopy, { backoff, hasCountedKeys }: ObservedTravel): void {
  test.each(Object.entries(keyCounts))(
    'replies expire, and so do keys that last only for their time (%s)',
    async (id, count) => {
      const applied = hasCountedKeys ? 1 : 3;
      expect(await repeatTells(copy, 'meters', id, count)).toBe(applied);
      expect(await repeatTells(copy, 'counters', id, count)).toBe(applied);
      expect(await repeatAsks(copy, id, count).catch((error: unknown) => error)).toMatchObject(
        hasCountedKeys ? { code: 'ACTOR_REPLY_EXPIRED' } : [count + 1, count + 2, count + 3],
      );
    },
  );

  test('an outbox message and a reminder are delivered once after a long backoff', async () => {
    expect(backoff.reminders[0]?.failures).toBe(longBackoffFailures);
    await expectBillsOnce(copy, 'message-backoff', [1, 2]);
    await expectBillsOnce(copy, 'reminder-backoff', [1]);
    await eventually(async () =>
      expect(await withTravel(copy.node()).meters.reminders('reminder-backoff')).toEqual([]),
    );
  });
}
