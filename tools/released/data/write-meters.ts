// Writes the deduplication keys that expire, and a reminder and an outbox message that wait for their last attempt.

import { message, reliable } from '@actor/core';
import type { TravelNode } from './deployment.ts';
import type { ObservedTravel } from './fixture.ts';
import { waitUntil } from './wait-until.ts';

/** After this many failures, the backoff is 21 minutes. */
export const longBackoffFailures = 9;

/** The number of keys by entity id. A state holds a few keys itself, and moves most of the 40 to the archive. */
export const keyCounts = { few: 2, many: 40 };

/** Waits until the reminder has failed more often than `before`, and returns how often. With 0, it sets the reminder first. */
export async function failReminder({ meters }: TravelNode, before: number): Promise<number> {
  if (before === 0) await meters.remind('reminder-backoff', 'bill', { afterMs: 0 }, message('bill', 1));
  const failures = async () => (await meters.reminders('reminder-backoff'))[0]?.failures ?? 0;
  await waitUntil(`failure ${before + 1} of the reminder`, async () => (await failures()) > before);
  return failures();
}

async function writeKeys({ meters, counters }: TravelNode): Promise<void> {
  for (const [id, count] of Object.entries(keyCounts))
    for (let index = 0; index < count; index += 1) {
      const options = { key: `key-${index}` };
      await reliable(meters.get(id)).tell.add(1, options);
      await reliable(counters.get(id)).tell.add(1, options);
      await reliable(meters.get(`${id}-asks`)).ask.charge(1, options);
    }
}

export async function writeMeters(node: TravelNode): Promise<ObservedTravel['backoff']> {
  const { cluster, meters, storeName } = node;
  await writeKeys(node);
  const receiver = { store: storeName('meter'), kind: 'meter', id: 'message-backoff' };
  const pending = async () => (await cluster.askConsole('pendingMessages', receiver)).messages;
  await meters.get('biller').ask.sendBills({ to: receiver.id, amounts: [1, 2] });
  for (let attempts = 1; attempts <= longBackoffFailures; attempts += 1) {
    await waitUntil(`attempt ${attempts}`, async () => ((await pending())[0]?.attempts ?? 0) >= attempts);
    const [first] = await pending();
    if (first !== undefined && first.attempts === attempts && attempts < longBackoffFailures)
      await cluster.askConsole('retryMessage', { ...receiver, messageId: first.messageId });
  }
  await failReminder(node, longBackoffFailures - 1);
  return { messages: await pending(), reminders: await meters.reminders('reminder-backoff') };
}
