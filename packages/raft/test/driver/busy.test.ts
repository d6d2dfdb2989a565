// Tests nodes whose event loop turns are long. Each message, disk write and sync then takes a whole turn.
import { expect, test } from 'vitest';
import { World } from './world.ts';

test.each([190, 350, 490, 1_000])('nodes with turns of %i ms elect a leader and keep it', async (turnMs) => {
  const world = await World.running('abc');
  const { raft: crashed } = await world.leader();
  world.crash(crashed.leader() ?? '');
  const nodes = [...world.nodes.values()];
  const leaders: string[] = [];
  for (let turn = 0; turn < 70; turn += 1) {
    for (const { runtime } of nodes) runtime.pause(turnMs);
    await world.simulation.advance(turnMs + 0.001);
    const leader = nodes.find(({ raft }) => raft.status() === 'leader')?.raft;
    leader?.propose(Uint8Array.of(turn)).catch(() => {});
    leaders.push(leader?.leader() ?? '-');
  }
  expect(leaders.join('')).toMatch(/^-{1,40}(\w)\1+$/);
});
