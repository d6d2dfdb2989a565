// Tests that the current packages continue the patterns, chats, handovers and enqueued jobs that a release left behind
// in a crash. `data/fleet` shows what the data contains.

import { expect, test } from 'vitest';
import type { Fixture } from '../data/fixture.ts';
import type { ObservedFleet } from '../data/fleet/write.ts';
import type { Backend } from '../data/nodes.ts';
import { describeFixtures, longTimeout } from './data-copy.ts';
import { testBulkCalls, testTotals } from './data-fleet-chargers.ts';
import { openFleet } from './data-fleet-copy.ts';
import { testDebounces, testQueues, testSemaphores } from './data-fleet-queues.ts';
import { testFeeds, testIdleChats, testInterruptedAnswers } from './data-fleet-streams.ts';

function testTwoMinutesLater(fixture: Fixture<ObservedFleet>, backend: Backend): void {
  const copy = openFleet(fixture, backend, { afterMs: 120_000, isSameServer: true });
  const { fleet, observed, callsOf, expectResumed } = copy;

  // A handover and the feed of an answer expire within minutes, so their tests come first.
  test('a room gets the fields that the release has handed over, and no others', async () => {
    const read = (id: string) => fleet().rooms.get(id).ask.read(undefined, longTimeout);
    expect(await read('match')).toEqual({ players: ['ada'], positions: { ada: 20 }, tick: 2, moves: 0 });
    expect(await read('stateless')).toEqual({ players: [], positions: { ada: 10 }, tick: 1, moves: 0 });
  });
  testInterruptedAnswers(copy);
  testIdleChats(copy);
  testFeeds(copy);

  test.each(['plain', 'batched'] as const)(
    'the enqueued jobs of a %s workflow finish, and none starts again',
    async (form) => {
      const [jobs, ids] = [fleet().jobs[form], observed.jobIds[form]];
      await expectResumed(`${form} hanging`);
      await jobs.get(ids['failing'] ?? expect.unreachable()).retry(longTimeout);
      for (const [input, id] of Object.entries(ids)) {
        // This is how a caller finishes an `enqueue` whose outcome it doesn't know.
        await jobs.get(id).start(input, longTimeout);
        expect(await jobs.get(id).result(longTimeout)).toBe(input);
      }
      expect(await jobs.get(await jobs.enqueue('today', longTimeout)).result(longTimeout)).toBe('today');
      expect(callsOf(form)).toEqual(['hanging', 'failing', 'today']);
    },
  );

  test('an input that is added again with its key gets the id of its first run', async () => {
    const id = await fleet().ordered.add({ site: 'idle', task: 'first' }, { key: 'first', ...longTimeout });
    expect(id).toBe(observed.visitIds['idle first']);
  });
  testQueues(copy);
  testDebounces(copy);
  testSemaphores(copy);
  testTotals(copy);
  testBulkCalls(copy);
}

// Each node has about forty entity types. Beside other copies, it would lose its lease, and the handovers would expire.
describeFixtures('two minutes later', testTwoMinutesLater, { apps: ['fleet'], isConcurrent: () => false });
