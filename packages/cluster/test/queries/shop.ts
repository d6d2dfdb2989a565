// The order entities and the stores that the query tests use.

import {
  ask,
  durable,
  memoryStateStore,
  type Migrations,
  protocol,
  type StateStore,
  type StateStoreFactory,
} from '@actor/core';
import type { EntityFinder, FindQuery, FoundEntity } from '../../src/index.ts';

export interface OrderState {
  customer: string;
  status: 'open' | 'paid';
  placedAt: Date | undefined;
  total: number;
  note: string;
}

export type Change = Partial<OrderState>;

export const Order = protocol('order', {
  /** Stores the change as a snapshot. */
  save: ask<Change, void>(),
  /** Appends the change as an event, unless it is the order's first. */
  record: ask<Change, void>(),
  state: ask<void, OrderState>(),
});

export const activations: string[] = [];

export const blank = (): OrderState => ({
  customer: '',
  status: 'open',
  placedAt: undefined,
  total: 0,
  note: '',
});

/** Defines the order, for an application version that has these migration steps. */
export const defineOrder = (migrate?: Migrations) =>
  durable(Order, {
    ...(migrate && { migrate: migrate as never }),
    state: blank,
    apply(state, change: Change) {
      Object.assign(state, change);
    },
    onStart: (ctx) => void activations.push(`${ctx.entityId}`),
    on: {
      save(ctx, change) {
        // A write of several events is a snapshot.
        ctx.record(change);
        ctx.record({});
      },
      record: (ctx, change) => ctx.record(change),
      state: (ctx) => ({ ...ctx.state }),
    },
  });

export const order = defineOrder();

export type OrderFields = Omit<OrderState, 'note'>;

export const index = {
  fields: ({ customer, status, placedAt, total }: OrderState): OrderFields => ({
    customer,
    status,
    placedAt,
    total,
  }),
  lists: [['customer', 'status', 'placedAt'], ['status', 'placedAt'], ['total']],
} as const;

/** Returns one store that all nodes share and that outlives them, like a database. */
export function database(): { readonly store: StateStore; readonly factory: StateStoreFactory } {
  const store = memoryStateStore()();
  const started = store.start();
  const shared = new Proxy(store, {
    get(target, name) {
      if (name === 'scope') return 'cluster';
      if (name === 'start') return () => started;
      if (name === 'stop') return () => Promise.resolve();
      const value: unknown = Reflect.get(target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
  return { store, factory: () => shared };
}

/** Returns the items of all pages of a query. */
export async function findAll<F>(
  entities: EntityFinder<F>,
  query: FindQuery<F> = {},
): Promise<FoundEntity<F>[]> {
  const all: FoundEntity<F>[] = [];
  let after: string | undefined;
  do {
    const page = await entities.find({ ...query, after });
    all.push(...page.items);
    after = page.next;
  } while (after !== undefined);
  return all;
}

export const idsOf = (items: readonly { id: string }[]): string[] => items.map(({ id }) => id);
