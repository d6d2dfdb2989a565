// Tests which address a node uses for a member whose row in the member table is out of date.
import { ClusterManager } from '@actor/cluster';
import { actor, ask, type Consensus, protocol, silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { SimulatedDatabase } from './simulated-database.ts';

const Echo = protocol('echo', { same: ask<number, number>() });
const echo = actor(Echo, { on: { same: (_ctx, number) => number } });

test('an outdated row does not replace the address of a member that is connected but silent', async () => {
  const simulation = new Simulation({ seed: 1 });
  const database = new SimulatedDatabase();
  database.begin(simulation);
  const fabric = memoryFabric();
  const consensusOf = new Map<string, Consensus>();
  const create = (name: string, port = 1) =>
    new ClusterManager({
      clusterName: 'test',
      nodeName: name,
      host: name,
      port,
      joinAddresses: ['a:1', 'c:1'],
      transport: memory({ fabric }),
      consensus: (context) => {
        const consensus = database.consensus(context);
        consensusOf.set(name, consensus);
        return consensus;
      },
      runtime: simulation.runtime(name),
      logger: silentLogger,
    });
  await simulation.settle(Promise.all(['a', 'b', 'c'].map((name) => create(name).start())));
  await simulation.advance(20_000);
  for (const name of ['a', 'b']) {
    database.disconnected.add(name);
    simulation.kill(name);
    fabric.crash({ host: name, port: 1 });
  }
  const [a, b] = [create('a'), create('b', 2)];
  b.registerActor(echo, { name: 'echo' });
  const started = Promise.all([a.start(), b.start()]);
  await simulation.advance(6_000);

  // `a` reads the table while `b` is silent, and before `b` has stored its new port.
  simulation.pause('b', 4_500);
  await simulation.advance(2_700);
  database.disconnected.delete('a');
  await simulation.advance(1_700);
  expect(consensusOf.get('a')?.nodes()).toContainEqual({
    nodeId: 'b',
    address: { host: 'b', port: 1 },
    isVoter: true,
  });
  expect(a.inspect().links).toContainEqual(expect.objectContaining({ nodeId: 'b', isUp: true }));
  await simulation.advance(1_500);
  database.disconnected.delete('b');
  await simulation.settle(started);
  await simulation.advance(10_000);

  expect(await simulation.settle(a.ref(Echo, 'memory://b:2/echo').ask.same(7))).toBe(7);
});
