// Compares queries on replicated states with a scan of the entities, while nodes crash and restart with other
// indexes.

import { isActorError } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import {
  type AnyFields,
  type FindableEntities,
  type IndexOptions,
  replicatedState,
} from '../../src/index.ts';
import { World } from '../world.ts';
import { findAll, type Order, order, type OrderState } from './shop.ts';

type Orders = FindableEntities<typeof Order, AnyFields>;

/** The index definitions, by the field that each one indexes. */
const indexes: Readonly<Record<string, IndexOptions<OrderState, AnyFields> | undefined>> = {
  total: { fields: ({ total }) => ({ total }), lists: [['total']] },
  customer: { fields: ({ customer }) => ({ customer }), lists: [['customer']] },
  none: undefined,
};
const ids = [...'0123456789'];
const seeds = Array.from({ length: Number(process.env['RUNS'] ?? 1) }, (_, at) => at + 1);

const ignoreTransient = (error: unknown): undefined => {
  if (!isActorError(error) || (!error.retryable && error.outcome !== 'unknown')) throw error;
};

test.each(seeds)(
  'every query matches the states of the entities while nodes crash (seed %i)',
  async (seed) => {
    const [world, random] = [new World(seed), new RandomStream(seed)];
    const { simulation } = world;
    const nodes = new Map<string, { readonly field: string; readonly orders: Orders }>();
    const start = (name: string, field: string): Promise<void> => {
      const node = world.make(name, world.withRaft(name));
      const options = { store: replicatedState(), shards: 6, passivateAfterMs: 3_000, index: indexes[field] };
      nodes.set(name, { field, orders: node.entities(order, options) });
      return node.start();
    };
    const write = async (): Promise<void> => {
      const [id, dice] = [random.pick(ids), random.below(10)];
      const { orders } = random.pick([...nodes.values()]);
      const change = random.pick([{ total: random.below(4) }, { customer: `${random.below(4)}` }]);
      await (dice === 0 ? orders.delete(id) : orders.get(id).ask[dice < 5 ? 'save' : 'record'](change)).catch(
        ignoreTransient,
      );
    };
    const compare = async (): Promise<void> => {
      const [any] = nodes.values();
      // Loading each entity also fences any write that a crashed owner had in flight.
      const states = await Promise.all(ids.map(async (id) => any?.orders.get(id).ask.state()));
      const exist = await Promise.all(ids.map(async (id) => any?.orders.exists(id)));
      for (const { field, orders } of nodes.values()) {
        const valueOf = (item: object | undefined): string => String(Reflect.get(item ?? {}, field));
        const held = ids.flatMap((id, at) => (exist[at] ? `${valueOf(states[at])} ${id}` : []));
        const found = await findAll(orders, { orderBy: field === 'none' ? 'id' : field, limit: 4 });
        expect(found.map((item) => `${valueOf(item)} ${item.id}`)).toEqual(held.toSorted());
      }
    };
    await simulation.settle(Promise.all([start('a', 'total'), start('b', 'customer'), start('c', 'none')]));
    for (let round = 0; round < 3; round += 1) {
      for (let burst = 0; burst < 8; burst += 1) {
        await simulation.settle(Promise.all(Array.from({ length: 5 }, write)));
        await simulation.settle(compare());
      }
      const name = random.pick([...nodes.keys()]);
      for (let writes = 0; writes < 10; writes += 1) void write();
      await simulation.advance(random.below(4));
      world.crash(name);
      await simulation.settle(start(name, random.pick(Object.keys(indexes))));
      await simulation.advance(15_000);
      await simulation.settle(compare());
    }
    await world.stop();
  },
);
