// Tests that a Raft cluster whose nodes name their zones survives the loss of a zone.

import { raft } from '@actor/raft';
import { expect, test } from 'vitest';
import { World } from '../world.ts';
import { failuresOfCalls, startCounters } from './counters.ts';

test('a cluster that started in one zone serves without that zone once nodes in two others are ready', async () => {
  const world = new World();
  const start = (names: string, zone: string): Promise<void> =>
    startCounters(world, names, () => ({ metadata: { zone }, consensus: raft({ votersMax: 3 }) }));
  await start('abc', 'north');
  await start('d', 'east');
  await start('e', 'west');
  for (const name of 'abc') world.crash(name);
  await world.simulation.advance(5_000);
  expect(await failuresOfCalls(world, 'de', 3_000)).toEqual([]);
  await world.stop();
});
