// Tests that a Raft cluster whose nodes name their zones survives the loss of a zone.

import { memoryStorage, raft } from '@actor/raft';
import { expect, test } from 'vitest';
import { World } from '../world.ts';
import { failuresOfCalls, startCounters } from './counters.ts';

test('a cluster that started in one zone serves without that zone once nodes in two others are ready', async () => {
  const world = new World();
  const start = (names: string, zone: string): Promise<void> =>
    startCounters(world, names, () => ({
      metadata: { zone },
      consensus: raft({ storage: memoryStorage(), votersMax: 3 }),
    }));
  await start('abc', 'north');
  await start('d', 'east');
  await start('e', 'west');
  for (const name of 'abc') world.crash(name);
  await world.simulation.advance(5_000);
  expect(await failuresOfCalls(world, 'de', 3_000)).toEqual([]);
  await world.stop();
});

test.each([
  [['a', 'b', 'c', 'a', 'a'], 'The zone "a" has 3 of the 5 voters'],
  [['a', 'b', 'b'], 'The zone "b" has 2 of the 3 voters'],
  [['a', 'b', 'c', 'a'], undefined],
  [['a', 'a', ''], undefined],
])('nodes in the zones %j warn only if one of several zones has most votes', async (zones, warning) => {
  const world = new World();
  const names = 'abcde'.slice(0, zones.length);
  await startCounters(world, names, (name) => ({ metadata: { zone: zones[names.indexOf(name)] ?? '' } }));
  await world.simulation.advance(2_000);
  const warnings = warning === undefined ? {} : { warnings: [expect.stringContaining(warning)] };
  for (const name of names)
    expect(world.node(name).health()).toEqual({ live: true, ready: true, reasons: [], ...warnings });
  await world.stop();
});
