// An entity with long handlers that expires unless it is renewed. The application has two versions: the
// second migrates the price from euros to cents, and has a different index.
import type { ClusterManager } from '@actor/cluster';
import {
  ask,
  type ContextOf,
  durable,
  message,
  protocol,
  type Runtime,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import type { Program } from '../tickets/ticket.ts';

/**
 * The parameters of a new subscription. All times are absolute dates on the true clock, so a wrong node clock
 * doesn't change them.
 */
interface OpenRequest {
  readonly euros: number;
  readonly deleteAt: number;
  /** A reminder renews the subscription at this time. */
  readonly remindAt?: number | undefined;
  readonly renewUntil: number;
}

/** The price of each subscription that a query found, or null if the result marks the item as incomplete. */
export type Prices = Readonly<Record<string, number | null>>;

/**
 * A call to the subscription workload. Every message except `open` returns whether the subscription had
 * state.
 */
export type SubscriptionCall =
  | { readonly f: 'open'; readonly id: string; readonly opening: OpenRequest }
  | { readonly f: 'renew' | 'look' | 'exists'; readonly id: string }
  /** Runs a handler for `forMs`. If `renews` is true, a renewal waits in the mailbox meanwhile. */
  | { readonly f: 'export'; readonly id: string; readonly forMs: number; readonly renews: boolean }
  | { readonly f: 'list'; readonly byPrice: boolean };

export interface SubscriptionsOptions {
  readonly program: Program;
  readonly store: StateStoreFactory;
  readonly runtime: Runtime;
  /** Returns the true date in milliseconds, whatever this node's clock shows. */
  readonly nowMs: () => number;
  /** Keeps the event loop busy for the given time, which triggers load balancing. */
  readonly compute: (ms: number) => void;
  /** False if a node may fail or be declared dead, in which case its queued messages are lost. */
  readonly areMovesGraceful: boolean;
  /** How much earlier than its `deleteAt` a subscription may be deleted, because clocks differ. */
  readonly earlyMaxMs: number;
  readonly broken: (why: string) => void;
}

/** A subscription's state. `price` is 0 if no state is stored. */
interface State {
  price: number;
  deleteAt: number;
  renewUntil: number;
}

export const centsPerEuro = 100;
/** Options that make the light load of a simulation enough to move shards. */
export const eagerBalancing = { rebalanceMinLoad: 0.005, rebalanceIntervalMs: 300 } as const;
const timeoutMs = 3_000;

const Subscription = protocol('subscription', {
  open: ask<OpenRequest, void>(),
  renew: ask<void, boolean>(),
  look: ask<void, boolean>(),
  export: ask<{ forMs: number; renews: boolean }, boolean>(),
  /** Runs an export that the entity has queued itself, for this many milliseconds. */
  runExport: tell<number>(),
  /** The payload is true if a reminder or the entity itself sent the renewal in time. */
  autoRenew: tell<boolean>(),
});

interface Local {
  /** The node incarnation in which the running export started. */
  exportIncarnation?: number | undefined;
}

type SubscriptionContext = ContextOf<typeof Subscription, { state: State; local: Local }>;

function renew(ctx: SubscriptionContext): boolean {
  if (ctx.state.price === 0) return false;
  ctx.state.deleteAt = ctx.state.renewUntil;
  ctx.deleteAt(ctx.state.deleteAt);
  return true;
}

function defineSubscription(cluster: ClusterManager, options: SubscriptionsOptions) {
  const { program, runtime, nowMs, compute, areMovesGraceful, earlyMaxMs, broken } = options;
  const toCents = (old: State): State => ({ ...old, price: old.price * centsPerEuro });
  const runExport = async ({ local }: SubscriptionContext, forMs: number): Promise<void> => {
    local.exportIncarnation = cluster.self().incarnation;
    await new Promise<void>((resolve) => runtime.after(forMs, resolve));
    local.exportIncarnation = undefined;
  };
  return durable(Subscription, {
    state: (): State => ({ price: 0, deleteAt: 0, renewUntil: 0 }),
    local: (): Local => ({}),
    ...(program === 2 && { migrate: { 1: { state: toCents } } }),
    stopTimeoutMs: 200,
    onStop(ctx, { kind }) {
      const isHealthy = cluster.status() === 'running' && cluster.health().ready;
      if (kind === 'moved' && isHealthy && ctx.local.exportIncarnation === cluster.self().incarnation)
        broken(
          `a shard move interrupted a handler of subscription ${ctx.entityId}, although its node is healthy`,
        );
    },
    on: {
      open(ctx, { euros, deleteAt, remindAt, renewUntil }) {
        const state = { price: euros, deleteAt, renewUntil };
        Object.assign(ctx.state, program === 2 ? toCents(state) : state);
        ctx.deleteAt(deleteAt);
        if (remindAt !== undefined) ctx.remind('renew', { at: remindAt }, message('autoRenew', true));
      },
      renew,
      look(ctx) {
        compute(2);
        return ctx.state.price > 0;
      },
      async export(ctx, { forMs, renews }) {
        const { state } = ctx;
        if (state.price === 0) return false;
        if (renews) {
          // A tell leaves when its handler has ended. To wait behind the export, the renewal needs a tell before it.
          ctx.self.tell.runExport(forMs);
          // An export may start after the deadline, which this node's clock doesn't show if it is behind.
          ctx.self.tell.autoRenew(areMovesGraceful && nowMs() + 2 * earlyMaxMs < state.deleteAt);
        } else await runExport(ctx, forMs);
        return true;
      },
      runExport,
      autoRenew(ctx, wasInTime) {
        if (!renew(ctx) && wasInTime)
          broken(`subscription ${ctx.entityId} was deleted before a renewal that had arrived in time`);
      },
    },
  });
}

/**
 * Registers the subscription entities, and returns a function that calls them. Call this before the node
 * starts.
 */
export function hostSubscriptions(
  cluster: ClusterManager,
  options: SubscriptionsOptions,
): (call: SubscriptionCall) => Promise<unknown> {
  const { program, store } = options;
  const subscriptions = cluster.entities(defineSubscription(cluster, options), {
    store,
    stateLoss: 'accepted',
    shards: 12,
    passivateAfterMs: 400,
    index: {
      fields: ({ price, renewUntil }) => ({ price, ...(program === 2 && { renewUntil }) }),
      lists: program === 2 ? [['price'], ['renewUntil']] : [['price']],
    },
  });
  return async (call) => {
    switch (call.f) {
      case 'open':
        return subscriptions.get(call.id).ask.open(call.opening, { timeoutMs });
      case 'renew':
      case 'look':
        return subscriptions.get(call.id).ask[call.f](undefined, { timeoutMs });
      case 'export': {
        const { id, forMs, renews } = call;
        return subscriptions.get(id).ask.export({ forMs, renews }, { timeoutMs: timeoutMs + forMs });
      }
      case 'exists':
        return subscriptions.exists(call.id, { timeoutMs });
      case 'list': {
        const order = call.byPrice ? ({ orderBy: 'price' } as const) : {};
        const { items, incomplete } = await subscriptions.find({ ...order, limit: 1_000 }, { timeoutMs });
        const unknown = new Set(incomplete);
        return Object.fromEntries(items.map(({ id, price }) => [id, unknown.has(id) ? null : price]));
      }
    }
  };
}
