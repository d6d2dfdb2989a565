// Large writes between nodes that are 300 ms apart, over a transport that carries 64 KiB per round trip.
import { ask, durable, formatAddress, protocol } from '@actor/core';
import { basicTransport } from '@actor/core/plugin';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { fileStorage, raft, RaftConsensus } from '@actor/raft';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

const Note = protocol('note', { write: ask<number, number>() });
const note = durable(Note, {
  state: () => ({ text: '', writes: 0 }),
  on: {
    write(ctx, bytes) {
      ctx.state.text = `${ctx.state.writes}`.padEnd(bytes, 'x');
      return (ctx.state.writes += 1);
    },
  },
});

let world: World;
beforeEach(async () => {
  world = new World();
  const receivers = new Map<string, (packet: Uint8Array) => void>();
  const transport = basicTransport(
    ({ listen, runtime }) => ({
      start: () => {},
      stop: () => {},
      send: (to, packet) => world.simulation.after(150, () => receivers.get(to)?.(packet)),
      receive: (listener) =>
        receivers.set(formatAddress(listen), (packet) =>
          (runtime as SimulatedRuntime).input(0, () => listener(packet)),
        ),
      address: () => formatAddress(listen),
    }),
    { authenticated: true },
  );
  const consensus = raft({ storage: fileStorage({ dir: 'data', segmentBytes: 4_194_304 }) });
  const nodes = [...'abc'].map((name) => world.make(name, { ...world.withRaft(name), transport, consensus }));
  for (const node of nodes) node.entities(note, { store: replicatedState(), shards: 6 });
  await world.simulation.settle(Promise.all(nodes.map((node) => node.start())));
  await world.simulation.advance(10_000);
});
afterEach(() => world.stop());

const committedIn = (group: string): number =>
  world
    .node('a')
    .inspect()
    .groups.find(({ name }) => name === group)?.committed ?? 0;

test('a state of 200 kB is saved with one log entry', async () => {
  for (const id of '012') {
    const entity = world.node('a').entities(Note).get(id);
    await world.simulation.settle(entity.ask.write(1));
    await world.simulation.advance(1_000);
    const before = committedIn('entity-state');
    expect(await world.simulation.settle(entity.ask.write(200_000))).toBe(2);
    await world.simulation.advance(3_000);
    expect(committedIn('entity-state') - before).toBe(1);
  }
});

test('a follower commits a session command of 200 kB', async () => {
  const follower = [...'abc'].find((name) => world.node(name).inspect().role === 'follower') ?? '';
  const consensus = world.node(follower).plugin(RaftConsensus);
  const id = await world.simulation.settle(consensus.openSession());
  const proposing = consensus.propose(new Uint8Array(200_000), { session: { id, serial: 1 } });
  expect(await world.simulation.settle(proposing)).toMatchObject({ kind: 'committed' });
});
