// Four basic transports under loss, one-way cuts, restarts, pauses and late packets.
import { expect, test } from 'vitest';
import { type Lane, lanes } from '../../src/plugin/index.ts';
import { seeds } from '../../../testkit/test/seeds.ts';
import { PacketNetwork } from './packet-network.ts';

const names = ['a', 'b', 'c', 'd'];

test.each(seeds({ first: 1, count: 60, always: 3 }))(
  'no link has a gap, a duplicate or disorder, and all links recover, with seed %i',
  async (seed) => {
    const cuts = new Set<string>();
    const network = new PacketNetwork(
      { duplicationRate: 0.2, lateRate: 0.05, isCut: (from, to) => cuts.has(from + to) },
      seed,
    );
    const { simulation, faults } = network;
    const random = simulation.random('test');
    faults.lossRate = random.pick([0.02, 0.1, 0.3]);
    faults.jitterMs = random.pick([5, 50, 400]);
    const nodes = new Map<string, Awaited<ReturnType<typeof network.start>>>();
    const [received, violations] = [new Set<number>(), [] as string[]];
    /** The last accepted frame for each sender, receiver and lane. */
    const lastSent = new Map<string, number>();
    let [incarnation, lastId] = [0, 0];

    async function start(name: string): Promise<void> {
      const options = { authenticated: true, packetMaxBytes: 1_200 };
      const timing = { maxRetries: 10, retryDelayMs: 200 };
      const node = await network.start(name, { incarnation: (incarnation += 1), options, timing });
      const lastReceived = new Map<string, Map<Lane, number>>();
      node.transport.onLink(({ nodeId }, up) => {
        if (up === lastReceived.has(nodeId)) violations.push(`${name} heard twice of its link to ${nodeId}`);
        if (up) lastReceived.set(nodeId, new Map());
        else lastReceived.delete(nodeId);
      });
      node.transport.receive(({ nodeId }, frame, lane) => {
        const [id = 0, previous] = new TextDecoder().decode(frame).split(' ', 2).map(Number);
        const last = lastReceived.get(nodeId);
        if (last === undefined || received.has(id) || (last.get(lane) ?? previous) !== previous)
          violations.push(`${name} received frame ${id} out of turn`);
        last?.set(lane, id);
        received.add(id);
      });
      nodes.set(name, node);
    }

    function send(from: string, to: string, lane: Lane): number {
      const [id, key, node] = [(lastId += 1), from + to + lane, nodes.get(from)];
      const padding = 'x'.repeat(random.below(random.chance(0.1) ? 9_000 : 50));
      node?.runtime.input(0, () => {
        if (node.send(to, `${id} ${lastSent.get(key) ?? 0} ${padding}`, lane)) lastSent.set(key, id);
      });
      return id;
    }

    for (const name of names) await start(name);
    for (let step = 0; step < 600; step += 1) {
      await simulation.advance(100);
      const [from = '', to = ''] = random.shuffle(names);
      send(from, to, random.pick(lanes));
      if (random.chance(0.02)) {
        cuts.add(`${from}:1${to}:1`);
        simulation.after(random.below(25_000), () => cuts.delete(`${from}:1${to}:1`));
      }
      if (random.chance(0.005)) simulation.pause(from, random.below(20_000));
      if (random.chance(0.01)) {
        simulation.kill(to);
        await start(to);
      }
    }
    cuts.clear();
    faults.lossRate = 0.02;
    await simulation.advance(40_000);
    const ids = names.flatMap((from) =>
      names.filter((to) => to !== from).flatMap((to) => lanes.map((lane) => send(from, to, lane))),
    );
    await simulation.advance(10_000);
    expect(violations).toEqual([]);
    expect(ids.filter((id) => !received.has(id))).toEqual([]);
  },
);
