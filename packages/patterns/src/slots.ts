// The entity behind a semaphore. It has a queue of tickets for each tenant, and gives a free slot to the
// tenant that holds the fewest. Among equals, the tenants take turns.

import {
  ask,
  type AskSpec,
  collection,
  durable,
  type DurableContext,
  type Entity,
  message,
  type Protocol,
  protocol,
  tell,
  type TellSpec,
  view,
  type ViewSpec,
} from '@actor/core';
import { type OtherSlot, sendSignal } from '@actor/workflow';
import {
  type Holder,
  type HolderChecks,
  type HolderMessages,
  holderMessages,
  reminderTimeAfter,
} from './holder-checks.ts';
import { idleQueueKeepMs, itemKeyOf } from './hosting.ts';

/** The runs of one key or tenant. */
export interface SemaphoreStatus {
  /** The ids of the runs that hold a slot. */
  readonly holders: readonly string[];
  /** The number of calls of `hold` that wait for one. */
  readonly waiting: number;
  /** The holders that can't be checked, each with the reason. Absent if there are none. */
  readonly unreachable?: readonly { readonly runId: string; readonly why: string }[] | undefined;
}

export interface SlotLimits {
  readonly atOnce: number;
  readonly perTenant: number;
  readonly waitingMax: number;
}

/** The request for a slot that one call of `hold` makes. */
interface Ticket extends Holder {
  readonly id: string;
  readonly tenant: string;
  /** True if the run itself waits for the grant. Otherwise a child run does: see slot-wait.ts. */
  readonly isSignalled?: boolean;
}

type Request = Pick<Ticket, 'id' | 'tenant' | 'runId'>;
/** The key of a waiting ticket's item. It is in an object if the ticket `isSignalled`. */
export type Queued = string | { readonly itemKey: string };

export type SlotMessages = HolderMessages & {
  /** Replies with undefined if the ticket has got a slot at once. */
  acquire: AskSpec<Request, Queued | undefined>;
  release: AskSpec<{ id: string; itemKey?: string | undefined }, void>;
  /** Replies with false if the ticket neither waits nor holds a slot, as after the loss of a local store. */
  hasTicket: AskSpec<string, boolean>;
  /** The payload counts the firings of the reminder since the last grant. */
  check: TellSpec<number | undefined>;
  notGranted: TellSpec<unknown>;
  holds: ViewSpec<string, boolean, object, false>;
  holders: ViewSpec<void, readonly OtherSlot[], object, false>;
  status: ViewSpec<string, SemaphoreStatus, object, false>;
};

/** The id of the entity, and the deadline if there is one. */
export type WaitInput = string | { entityId: string; untilMs: number };
/** Undefined if the ticket has got its slot. */
export type WaitFailure = 'timeout' | 'lost' | undefined;
export type WaitMessages = {
  run: AskSpec<WaitInput, WaitFailure>;
  granted: TellSpec<void>;
};

export interface SlotState {
  holders: Ticket[];
  /**
   * The tenants with waiting tickets, in the order of their turns. The keys of their items start with
   * `prefix`.
   */
  queues: { tenant: string; waiting: number; prefix: string }[];
  lastNumber: number;
}

type Context = DurableContext<SlotMessages, SlotState, HolderChecks>;

const Waiting = collection<Ticket>('waiting');
/** The key of each waiting ticket's item, by the ticket's id. */
const ItemKeys = collection<string>('item-keys');
const waitingTenantsMax = 1_000;
const grantsPerWriteMax = 100;

export function slotsEntity(
  name: string,
  Wait: Protocol<WaitMessages>,
  limits: SlotLimits,
): Entity<SlotMessages, SlotState, HolderChecks> {
  const Slots = protocol<SlotMessages>(name, {
    acquire: ask<Request, Queued | undefined>(),
    release: ask<{ id: string; itemKey?: string | undefined }>(),
    ...holderMessages,
    hasTicket: ask<string, boolean>(),
    check: tell<number | undefined>(),
    notGranted: tell<unknown>(),
    holds: view<string, boolean>(),
    holders: view<void, readonly OtherSlot[]>(),
    status: view<string, SemaphoreStatus>(),
  });
  async function freeSlots(ctx: Context, isFreed: (holder: Ticket) => boolean): Promise<boolean> {
    if (!removeHolders(ctx, isFreed)) return false;
    await grantFreeSlots(ctx, Wait, limits);
    return true;
  }
  return durable(Slots, {
    state: (_: HolderChecks): SlotState => ({ holders: [], queues: [], lastNumber: 0 }),
    views: {
      holds: ({ state }, id) => state.holders.some((holder) => holder.id === id),
      holders: ({ state }) => state.holders.map(({ id, tenant, runId }) => ({ id, tenant, runId })),
      status: ({ state }, tenant) =>
        statusOf(
          state.holders.filter((holder) => holder.tenant === tenant),
          state.queues.find((queue) => queue.tenant === tenant)?.waiting,
        ),
    },
    onStart: (ctx) => ctx.args.watch(ctx, ctx.state.holders),
    on: {
      acquire(ctx, request) {
        const sender = ctx.sender?.address;
        const workflow = ctx.args.workflowNames.find((one) => sender?.startsWith(`entity://${one}/`));
        if (workflow === undefined)
          throw new Error(`Add the workflow of ${sender} to the workflows of "${name}".`);
        return acquire(ctx, { ...request, workflow }, limits);
      },
      async release(ctx, { id, itemKey }) {
        if (!removeHolders(ctx, (holder) => holder.id === id) && itemKey !== undefined) {
          const ticket = await ctx.collection(Waiting).get(itemKey);
          if (ticket?.id === id) dequeue(ctx, itemKey, ticket);
        }
        await grantFreeSlots(ctx, Wait, limits);
      },
      poll: (ctx) => ctx.args.poll(ctx, ctx.state.holders),
      async check(ctx, firings = 0) {
        ctx.args.watch(ctx, ctx.state.holders);
        // The reminder starts afresh, so that it doesn't catch up after a failure.
        ctx.forget('check');
        remindToCheck(ctx, firings);
        // A deploy may have raised the limits.
        await grantFreeSlots(ctx, Wait, limits);
      },
      async checked(ctx, { id, hasEnded, unreachable }) {
        for (const holder of ctx.state.holders) if (holder.id === id) holder.unreachable = unreachable;
        if (hasEnded === true) await freeSlots(ctx, (holder) => holder.id === id);
      },
      forceRelease: async (ctx, runId) => freeSlots(ctx, (holder) => holder.runId === runId),
      hasTicket,
      // The wait was cancelled, so its run releases the slot or has ended.
      notGranted() {},
    },
  });
}

/** The runs know which slots they hold, and a restore of the entity doesn't change them. */
export function refuseRestore(exported: unknown, stored: unknown): string | undefined {
  if (![exported, stored].some((state) => (state as SlotState | undefined)?.holders.length)) return undefined;
  return 'runs hold its slots, in the export or now, so a slot could get two holders or stay blocked. To free a slot, call forceRelease';
}

const remindToCheck = (ctx: Context, firings: number): void =>
  ctx.remind('check', reminderTimeAfter(firings), message('check', firings + 1));

function acquire(ctx: Context, ticket: Ticket, limits: SlotLimits): Queued | undefined {
  const { holders, queues } = ctx.state;
  const { tenant } = ticket;
  if (holders.length === 0) {
    ctx.deleteAfter(null);
    remindToCheck(ctx, 0);
  }
  const queue = queues.find((one) => one.tenant === tenant);
  const held = holders.filter((holder) => holder.tenant === tenant).length;
  if (queue === undefined && holders.length < limits.atOnce && held < limits.perTenant) {
    holders.push(ticket);
    return undefined;
  }
  // A refusal would cancel the run, whereas an error makes it try again.
  if (queue === undefined && queues.length >= waitingTenantsMax)
    throw new Error(`The queue is full: ${waitingTenantsMax} tenants have waiting runs.`);
  if (queue !== undefined && queue.waiting >= limits.waitingMax)
    throw new Error(`The queue of "${tenant}" is full: ${queue.waiting} runs wait (waitingMax).`);
  const number = ++ctx.state.lastNumber;
  const prefix = queue?.prefix ?? `${number}/`;
  if (queue === undefined) queues.push({ tenant, waiting: 1, prefix });
  else queue.waiting += 1;
  const [itemKey, isSignalled] = [prefix + itemKeyOf(number), ctx.args.cluster.hasVersion(9)];
  ctx.collection(Waiting).put(itemKey, { ...ticket, isSignalled });
  ctx.collection(ItemKeys).put(ticket.id, itemKey);
  return isSignalled ? { itemKey } : itemKey;
}

function dequeue(ctx: Context, itemKey: string, { id, tenant }: Ticket): void {
  const { queues } = ctx.state;
  const queue = queues.find((one) => one.tenant === tenant);
  if (queue !== undefined && --queue.waiting === 0) queues.splice(queues.indexOf(queue), 1);
  ctx.collection(Waiting).delete(itemKey);
  ctx.collection(ItemKeys).delete(id);
}

function statusOf(holders: readonly Ticket[], waiting = 0): SemaphoreStatus {
  const unreachable = holders.flatMap(({ runId, unreachable: why }) =>
    why === undefined ? [] : { runId, why },
  );
  return {
    holders: holders.map(({ runId }) => runId),
    waiting,
    ...(unreachable.length > 0 && { unreachable }),
  };
}

async function hasTicket(ctx: Context, id: string): Promise<boolean> {
  if (ctx.state.holders.some((holder) => holder.id === id)) return true;
  if ((await ctx.collection(ItemKeys).get(id)) !== undefined) return true;
  // A waiting ticket may have been stored without its key.
  for (let after: string | undefined; ;) {
    const { items, hasMore } = await ctx.collection(Waiting).range({ after, limit: 1_000 });
    if (items.some(({ value }) => value.id === id)) return true;
    if (!hasMore) return false;
    after = items.at(-1)?.key;
  }
}

function removeHolders({ state, args, entityId }: Context, isRemoved: (holder: Ticket) => boolean): boolean {
  const removed = state.holders.filter(isRemoved);
  for (const holder of removed) {
    args.forget(entityId, holder.runId);
    state.holders.splice(state.holders.indexOf(holder), 1);
  }
  return removed.length > 0;
}

async function grantFreeSlots(ctx: Context, Wait: Protocol<WaitMessages>, limits: SlotLimits): Promise<void> {
  const { holders } = ctx.state;
  for (let grants = 0; grants < grantsPerWriteMax && holders.length < limits.atOnce; grants += 1) {
    const after = takeTurn(ctx.state, limits);
    const [next] = after ? (await ctx.collection(Waiting).range({ after, limit: 1 })).items : [];
    if (next === undefined) break;
    dequeue(ctx, next.key, next.value);
    holders.push(next.value);
    if (next.value.isSignalled === true) sendSignal(ctx, next.value, next.value.id);
    else ctx.outbox(Wait, next.value.id).tell.granted(undefined, { onFailure: 'notGranted' });
    // Check the new holder at once, or a run that has stopped waiting would block the slot until the next
    // check.
    ctx.args.check(ctx, next.value);
    remindToCheck(ctx, 0);
  }
  if (holders.length > 0) return;
  ctx.forget('check');
  ctx.deleteAfter(idleQueueKeepMs);
}

/** Returns the prefix of the tenant that gets the next slot, and moves that tenant behind the others. */
function takeTurn({ holders, queues }: SlotState, { perTenant }: SlotLimits): string | undefined {
  const held = new Map<string, number>();
  for (const { tenant } of holders) held.set(tenant, (held.get(tenant) ?? 0) + 1);
  const counts = queues.map(({ tenant }) => held.get(tenant) ?? 0);
  const fewest = Math.min(...counts);
  if (fewest >= perTenant) return undefined;
  queues.push(...queues.splice(counts.indexOf(fewest), 1));
  return queues.at(-1)?.prefix;
}
