// Type-level tests of indexes and queries. No code in them runs.

import { durable, type Messages, protocol } from '@actor/core';
import { expectTypeOf, test } from 'vitest';
import type { AnyFields, ClusterManager, EntitiesOf, EntityFinder, EntityOptions } from '../../src/index.ts';
import { replicatedState } from '../../src/index.ts';
import { index, Order, order, type OrderFields, type OrderState } from './shop.ts';

const store = replicatedState();
/** Wraps a body that is only type-checked. */
const compiles = (body: (cluster: ClusterManager) => unknown) => () => expectTypeOf(body).toBeFunction();

test(
  'the field names and value types of a query are inferred from `fields`',
  compiles(async (cluster) => {
    const orders = cluster.entities(order, {
      store,
      index: {
        fields: ({ status, placedAt, total }) => ({ status, placedAt, total }),
        lists: [['status', 'placedAt']],
      },
    });
    const { items } = await orders.find({ where: { status: 'open', total: { from: 1 } }, orderBy: 'total' });
    expectTypeOf(items.map((item) => ({ ...item }))).items.toEqualTypeOf<{
      id: string;
      status: 'open' | 'paid';
      placedAt: Date | null;
      total: number;
    }>();
    await orders.count({ where: { placedAt: null } });
    // @ts-expect-error No such field.
    await orders.find({ where: { customer: 'ada' } });
    // @ts-expect-error No such value.
    await orders.find({ where: { status: 'opne' } });
    // @ts-expect-error A range has the type of its field.
    await orders.count({ where: { placedAt: { from: 5 } } });
    // @ts-expect-error A range needs a bound.
    await orders.count({ where: { total: { from: undefined } } });
    // @ts-expect-error The total is never null.
    await orders.count({ where: { total: null } });
    // @ts-expect-error No such field.
    await orders.find({ orderBy: 'note' });
  }),
);

test(
  'an index accepts only indexable values, and lists of its own fields',
  compiles((cluster) => {
    // @ts-expect-error No such field.
    cluster.entities(order, { store, index: { fields: ({ total }) => ({ total }), lists: [['totl']] } });
    // @ts-expect-error An array can't be indexed.
    cluster.entities(order, { store, index: { fields: ({ total }) => ({ all: [total] }) } });
    // @ts-expect-error The name `id` is reserved.
    cluster.entities(order, { store, index: { fields: ({ note }) => ({ id: note }) } });
    // @ts-expect-error The parameter is not the actor's state type.
    cluster.entities(order, { store, index: { fields: (state: { size: number }) => state } });
  }),
);

test(
  'an index can be combined with `args`',
  compiles(async (cluster) => {
    const sized = durable(protocol('sized', {}), { state: (size: number) => ({ size }), on: {} });
    const all = cluster.entities(sized, {
      store,
      args: (id) => id.length,
      index: { fields: ({ size }) => ({ size }), lists: [['size']] },
    });
    expectTypeOf((await all.find()).items[0]?.size).toEqualTypeOf<number | undefined>();
  }),
);

test(
  'without an index, items have only an id',
  compiles(async (cluster) => {
    const orders = cluster.entities(order, { store });
    const { items } = await orders.find();
    expectTypeOf<keyof (typeof items)[number]>().toEqualTypeOf<'id'>();
    // @ts-expect-error No such field.
    await orders.find({ where: { total: 1 } });
  }),
);

test(
  'a node with only the contract can declare the field types explicitly',
  compiles(async (cluster) => {
    const orders = cluster.entities<typeof Order, OrderFields>(Order);
    expectTypeOf(orders).toEqualTypeOf(cluster.entities(order, { store, index }));
    // @ts-expect-error No such value.
    await orders.find({ where: { status: 'opne' } });
    const any: EntityFinder<AnyFields> = cluster.entities<typeof Order, AnyFields>(Order);
    await any.find({ where: { whatever: { from: 1 } }, orderBy: 'whatever' });
  }),
);

test(
  'applications that use no queries compile unchanged',
  compiles((cluster) => {
    const options: EntityOptions<void, false> = { store };
    const orders: EntitiesOf<typeof Order> = cluster.entities<typeof Order.messages, OrderState, void>(
      order,
      options,
    );
    type ByHand = 'get' | 'delete' | 'remind' | 'forget' | 'reminders' | 'allReminders' | 'events';
    expectTypeOf<keyof typeof orders>().toEqualTypeOf<ByHand>();
    return <M extends Messages, S>(any: ReturnType<typeof durable<M, S, void>>) =>
      cluster.entities(any, options);
  }),
);
