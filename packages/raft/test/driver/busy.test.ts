// Tests nodes whose event loop turns are long. Each message, disk write and sync then takes a whole turn.
import { expect, test, vi } from 'vitest';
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

test('a restarted node yields to the event loop while it replays slow entries', async () => {
  const world = await World.running('a');
  const proposals = Array.from({ length: 1_000 }, () => world.node('a').raft.propose(Uint8Array.of(1)));
  await world.settle(Promise.all(proposals));
  await world.stop('a');

  const { host, raft, machine, runtime } = world.make('a');
  const [apply, monotonicMs] = [machine.apply.bind(machine), runtime.monotonicMs.bind(runtime)];
  let [applied, inThisTurn, inLongestTurn] = [0, 0, 0];
  vi.spyOn(runtime, 'monotonicMs').mockImplementation(() => monotonicMs() + applied); // 1 ms for each entry
  vi.spyOn(machine, 'apply').mockImplementation((...args) => {
    if (inThisTurn === 0) runtime.macrotask(() => (inThisTurn = 0));
    applied += 1;
    inLongestTurn = Math.max(inLongestTurn, (inThisTurn += 1));
    return apply(...args);
  });
  await world.settle(host.start().then(() => raft.start()));
  await world.simulation.runUntil(() => applied === 1_000);

  expect(inLongestTurn).toBeLessThanOrEqual(128);
});

test.each([0, 1])('a stopping leader keeps its successor when follower %i catches up', async (lagging) => {
  const world = await World.running('abc');
  const leader = await world.leader();
  const { term } = await world.settle(leader.raft.propose(Uint8Array.of(1)));
  const followers = world.followers();
  const [behind, ahead] = [followers[lagging]!, followers[1 - lagging]!];
  behind.runtime.pause(100);
  await world.settle(leader.raft.propose(Uint8Array.of(2)));
  ahead.runtime.pause(200);

  await world.stop(leader.nodeId);

  // If both followers were told to run, they could split the vote.
  expect((await world.leader()).nodeId).toBe(ahead.nodeId);
  expect(await world.settle(ahead.raft.propose(Uint8Array.of(3)))).toMatchObject({ term: term + 1 });
});
