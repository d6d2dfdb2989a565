// Simulates service registration and topic publishing under random faults.
import { actor, type ActorRef, protocol, tell, topic } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { simulate, type SimulatedProcess } from '../src/index.ts';
import { seeds } from './seeds.ts';

const Cart = protocol('cart', { add: tell<number>() });
const cart = actor(Cart, { on: { add: () => {} } });

interface Tick {
  readonly from: string;
  readonly number: number;
}
const ticks = topic<Tick>('ticks');

/** The workload. It tracks the actors that each process currently has registered. */
class ServicesWorkload {
  readonly registered = new Map<SimulatedProcess['id'], Map<string, ActorRef>>();
  receivedCount = 0;
  /** The values that arrived twice or out of order. */
  readonly outOfOrder: string[] = [];

  readonly run = (process: SimulatedProcess): void => {
    const { cluster, random, every, id } = process;
    const registered = new Map<string, ActorRef>();
    this.registered.set(id, registered);
    every(300, async () => {
      // The node may be leaving.
      if (cluster.status() !== 'running') return;
      const [path, ref] = random.pick([...registered, [undefined, undefined] as const]);
      if (path === undefined) {
        const next = cluster.registerActor(cart, {});
        registered.set(next.path, next);
        cluster.receptionist.register('carts', next);
      } else {
        registered.delete(path);
        if (random.chance(0.5)) cluster.receptionist.deregister('carts', ref);
        else await cluster.system.stopActor(ref);
      }
    });
    let number = 0;
    every(100, () => cluster.publish(ticks, { from: id, number: (number += 1) }));
    void this.#listen(process);
  };

  async #listen({ cluster, id }: SimulatedProcess): Promise<void> {
    const last = new Map<string, number>();
    for await (const { from, number } of cluster.subscribe(ticks)) {
      this.receivedCount += 1;
      if (number <= (last.get(from) ?? 0)) this.outOfOrder.push(`${number} of ${from} at ${id}`);
      last.set(from, number);
    }
  }
}

describe('topics and the receptionist under random faults', () => {
  test.each(seeds({ first: 301, count: 8, always: 2 }))(
    'values arrive once and in order, and all nodes find exactly the registered actors, with seed %i',
    async (seed) => {
      const workload = new ServicesWorkload();
      let found = 0;
      await simulate({
        seed,
        nodes: 4,
        workload: workload.run,
        check({ processes }) {
          const registered = [...processes.values()].flatMap(({ id, cluster }) =>
            [...(workload.registered.get(id)?.keys() ?? [])].map((path) => `${cluster.address}/${path}`),
          );
          found = registered.length;
          for (const { cluster } of processes.values()) {
            const addresses = cluster.receptionist.find('carts', Cart).map(({ address }) => address);
            expect([...addresses].toSorted()).toEqual([...registered].toSorted());
          }
        },
      });
      expect(found).toBeGreaterThan(0);
      expect(workload.receivedCount).toBeGreaterThan(100);
      expect(workload.outOfOrder).toEqual([]);
    },
  );
});
