// Tests that the work in the data of `data/fleet` continues or expires if the current packages open it three days later.

import { expect, test } from 'vitest';
import { dayMs } from '../data/application.ts';
import type { Fixture } from '../data/fixture.ts';
import { sendQuestion } from '../data/fleet/chats.ts';
import type { ObservedFleet } from '../data/fleet/write.ts';
import type { Backend } from '../data/nodes.ts';
import { runsTonight } from '../programs.mjs';
import { describeFixtures, eventually, longTimeout } from './data-copy.ts';
import { expectTotals, testBulkCalls } from './data-fleet-chargers.ts';
import { openFleet } from './data-fleet-copy.ts';
import { testDebounces, testQueues, testSemaphores } from './data-fleet-queues.ts';
import { answerOf, readChat, testIdleChats, valuesOf } from './data-fleet-streams.ts';

function testThreeDaysLater(fixture: Fixture<ObservedFleet>, backend: Backend): void {
  const copy = openFleet(fixture, backend, { afterMs: 3 * dayMs, isSameServer: false });
  const { fleet } = copy;

  test('an expired member leaves its totals, which keep its cumulative value', async () => {
    await expectTotals(copy, 'north', { count: 3, amps: 80, wh: 111_121 });
    await eventually(async () => expect(await fleet().chargers.exists('expiring')).toBe(false));
  });

  test('a room ignores its expired handover', async () => {
    const room = await fleet().rooms.get('match').ask.read(undefined, longTimeout);
    expect(room).toEqual({ players: ['ada'], positions: {}, tick: 0, moves: 0 });
  });

  test('a closed feed is deleted, and an open one loses its expired items', async () => {
    const { news } = fleet();
    await eventually(async () => expect(await news.exists('closed')).toBe(false));
    await news.get('open').ask.append('today', longTimeout);
    await news.get('open').ask.close(undefined, longTimeout);
    await eventually(async () => expect(await valuesOf(news.read('open'))).toEqual(['today']));
  });

  test.each(['streaming', 'executing'])(
    'the overdue answer in the chat "%s" ends, and the next one succeeds',
    async (id) => {
      expect((await readChat(copy, id))[0]).toEqual(['Help']);
      await sendQuestion(fleet().chats, id, 'Again');
      expect((await readChat(copy, id)).slice(-2)).toEqual([['Again'], answerOf(3, 3)]);
    },
  );
  testIdleChats(copy);
  testQueues(copy);
  testDebounces(copy);
  testSemaphores(copy);
  testBulkCalls(copy);
}

describeFixtures('three days later', testThreeDaysLater, {
  apps: ['fleet'],
  isWanted: runsTonight,
  isConcurrent: () => false,
});
