// Tests the rule for disconnected players with the game's gateway and a real client, in simulated time.
import { live } from '@actor/core';
import { testCluster, type TestCluster, type TestClusterOptionsWithGateway } from '@actor/testkit';
import { testClient } from '@actor/testkit/client';
import { describe, expect, test } from 'vitest';
import { app } from '../src/app.ts';
import type { Room } from '../src/protocol.ts';
import { returnWithinMs } from '../src/room.ts';

type Game = ReturnType<typeof app>;

const options: TestClusterOptionsWithGateway<Game> = {
  host: (cluster, store) => app(cluster, store, { matchMs: 60_000 }),
  gateway: ({ web }) => web,
  standalone: true,
};

/** Joins a room as the page does, and returns the controls of the player's network. */
async function join(game: TestCluster<Game>) {
  const ada = testClient(game, { token: 'ada' });
  const room = ada.ref<typeof Room>('room', '1');
  void (async () => {
    for await (const _ of room.stream.play(undefined, {
      resume: () => undefined,
      resumeTimeoutMs: Infinity,
    }));
  })();
  expect(await seatAfter(game, 500)).toBe('playing');
  return ada.network;
}

async function seatAfter(game: TestCluster<Game>, ms: number) {
  await game.sleep(ms);
  const { seats } = await live(game.app.rooms.get('1')).match().get();
  const seat = seats.find(({ name }) => name === 'ada');
  if (seat === undefined) return 'free';
  return seat.leavesAtMs === null ? 'playing' : 'reserved';
}

describe.each([
  { fault: 'reset', noticedWithinMs: 200 },
  { fault: 'silence', noticedWithinMs: 4_200 },
] as const)('after a $fault', ({ fault, noticedWithinMs }) => {
  test('the seat is reserved for ten seconds, and then freed', () =>
    testCluster(options, async (game) => {
      (await join(game))[fault]();
      expect(await seatAfter(game, returnWithinMs - 100)).toBe('reserved');
      expect(await seatAfter(game, noticedWithinMs + 100)).toBe('free');
    }));

  test('a player who returns in time keeps the seat', () =>
    testCluster(options, async (game) => {
      const network = await join(game);
      network[fault]();
      expect(await seatAfter(game, noticedWithinMs)).toBe('reserved');
      network.restore();
      expect(await seatAfter(game, 2_000)).toBe('playing');
      expect(await seatAfter(game, returnWithinMs)).toBe('playing');
    }));
});
