import { ActorError } from '@actor/core';
import { expect, test } from 'vitest';

import { StatementQueue } from '../src/log/statement-queue.ts';

/** Queues three statements behind one that ends as given, and returns what ran and how each call settled. */
async function runBehind(first: () => Promise<unknown>) {
  const queue = new StatementQueue();
  const ran: string[] = [];
  const add = (name: string) => queue.run(async () => ran.push(name), name === 'urgent');
  const results = await Promise.allSettled([queue.run(first, false), add('one'), add('two'), add('urgent')]);
  await add('later');
  return {
    ran,
    errors: results.slice(1).flatMap((result) => (result.status === 'rejected' ? result.reason : [])),
  };
}

test('an urgent statement runs before those that are waiting, which a rejected statement does not affect', async () => {
  const { ran } = await runBehind(() => Promise.reject(new ActorError('ACTOR_CONFIG_INVALID', 'No access.')));
  expect(ran).toEqual(['urgent', 'one', 'two', 'later']);
});

test('if the database is unavailable, the waiting statements fail unsent, except for an urgent one', async () => {
  const unavailable = new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'No response.', { outcome: 'unknown' });
  const { ran, errors } = await runBehind(() => Promise.reject(unavailable));
  expect(ran).toEqual(['urgent', 'later']);
  expect(errors).toMatchObject([{ outcome: 'none' }, { outcome: 'none' }]);
});
