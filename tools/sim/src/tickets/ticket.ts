// An indexed entity that sets its reminder and expiry with each write, and checks each reminder against the
// state saved with it. Two application versions index it differently, as during a deploy.
import type { ClusterManager, FindQuery } from '@actor/cluster';
import { ask, type ContextOf, durable, message, protocol, type StateStoreFactory, tell } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import { padding } from '../padding.ts';

export type Program = 1 | 2;

/** The fields that a client chooses. `stamp` is unique to each content. */
export interface Content {
  readonly stamp: number;
  readonly owner: string;
  readonly size: number;
}

/**
 * A change to a ticket. Delays are relative to the handler's start. `null` cancels a timer, and undefined
 * leaves it unchanged.
 */
export interface Change {
  /** The ticket's change counter. A change that arrives after a later one is ignored. */
  readonly step: number;
  readonly how: 'create' | 'update' | 'transaction' | 'delete';
  readonly content: Content;
  readonly ringInMs?: number | null | undefined;
  readonly expireInMs?: number | null | undefined;
}

export interface State extends Content {
  /** The last applied step, or 0 if no state is stored. */
  readonly step: number;
  /** The step that set the pending or most recent reminder. */
  readonly bell: number;
  readonly ringsAtMs: number | null;
  readonly expiresAtMs: number | null;
}

export type Item = Content &
  Pick<State, 'ringsAtMs' | 'expiresAtMs'> & { readonly id: string; readonly tag?: string };
export type Query = FindQuery<Omit<Item, 'id'>>;

export type TicketCall =
  /** Applies a change, and returns whether the ticket had state before. */
  | { readonly f: 'change'; readonly id: string; readonly change: Change }
  | { readonly f: 'look' | 'exists'; readonly id: string }
  | { readonly f: 'find' | 'count'; readonly query: Query };

export interface TicketsOptions {
  readonly program: Program;
  readonly store: StateStoreFactory;
  /** True if every change is stored as an event. All processes of a run must agree on this. */
  readonly hasEvents: boolean;
  /** Adds an SQL statement to the handler's write, if the store supports transactions. */
  readonly transact?: (ctx: Pick<TicketContext, 'joinCommit'>) => void;
  readonly broken: (why: string) => void;
  /**
   * Reports an early reminder. That is allowed if the clock was set back between the reminder firing and its
   * handler.
   */
  readonly early: (why: string) => void;
}

type PaddedState = State & { readonly padding: string };
type TicketContext = ContextOf<typeof Ticket, { state: PaddedState; event: Partial<State> }>;

/** Returns true if the tickets of this seed's run are event-sourced. */
export const hasTicketEvents = (seed: number): boolean =>
  new RandomStream(seed).fork('ticket events').chance(0.5);

const timeoutMs = 3_000;
const emptyState: State = {
  step: 0,
  stamp: 0,
  owner: '',
  size: 0,
  bell: 0,
  ringsAtMs: null,
  expiresAtMs: null,
};

export const tagOf = ({ size }: Content): string => (size % 2 === 0 ? 'even' : 'odd');

const Ticket = protocol('ticket', {
  change: ask<Change, boolean>(),
  look: ask<void, State>(),
  ring: tell<number>(),
});

const applyPatch = (state: State, patch: Partial<State>): void => void Object.assign(state, patch);

function defineTicket({ hasEvents, transact, broken, early }: TicketsOptions) {
  const write = (ctx: TicketContext, patch: Partial<State>): void =>
    hasEvents ? ctx.record(patch) : applyPatch(ctx.state, patch);
  return durable(Ticket, {
    state: (): PaddedState => ({ ...emptyState, padding }),
    apply: hasEvents ? applyPatch : undefined,
    on: {
      change(ctx, change) {
        const { step, how, content } = change;
        const exists = ctx.state.step > 0;
        if (exists === (how === 'create') || step <= ctx.state.step) return exists;
        if (how === 'delete') ctx.delete();
        else write(ctx, { step, ...content, ...setTimers(ctx, change) });
        if (how === 'transaction') transact?.(ctx);
        return exists;
      },
      ring(ctx, step) {
        const { bell, ringsAtMs } = ctx.state;
        const what = `ticket ${ctx.entityId} received the reminder for step ${step}`;
        if (bell !== step || ringsAtMs === null)
          return broken(`${what}, but its saved state is ${JSON.stringify(ctx.state)}`);
        if (ctx.now() < ringsAtMs) early(`${what}, ${ringsAtMs - ctx.now()} ms early`);
        write(ctx, { ringsAtMs: null });
      },
      async look(ctx) {
        const { bell, ringsAtMs } = ctx.state;
        const set = (await ctx.reminders()).find(({ name }) => name === 'bell')?.message.payload;
        // A reminder that was handled may not be marked as done yet.
        const isRight = set === undefined ? ringsAtMs === null : set === bell;
        if (!isRight)
          broken(
            `ticket ${ctx.entityId} has the reminder for step ${JSON.stringify(set)}, but its saved state is ${JSON.stringify(ctx.state)}`,
          );
        return ctx.state;
      },
    },
  });
}

/** Sets the reminder and the expiry of a change, and returns the fields of the state that mirror them. */
function setTimers(ctx: TicketContext, { step, ringInMs, expireInMs }: Change): Partial<State> {
  const nowMs = ctx.now();
  const [wantedAt, deleteAt] = [ringInMs, expireInMs].map((ms) =>
    typeof ms === 'number' ? Math.ceil(nowMs + ms) : ms,
  );
  // A due reminder that is set again for the same time still runs, and this model expects it to be replaced.
  const at = typeof wantedAt === 'number' && wantedAt === ctx.state.ringsAtMs ? wantedAt + 1 : wantedAt;
  if (at === null) ctx.forget('bell');
  else if (at !== undefined) ctx.remind('bell', { at }, message('ring', step));
  if (deleteAt !== undefined) ctx.deleteAt(deleteAt);
  return {
    ...(at !== undefined && { bell: at === null ? 0 : step, ringsAtMs: at }),
    ...(deleteAt !== undefined && { expiresAtMs: deleteAt }),
  };
}

/**
 * Registers the ticket entities, and returns a function that calls them. Call this before the node starts.
 * Each version has an index that the other lacks, and version 2 has an extra field.
 */
export function hostTickets(
  cluster: ClusterManager,
  options: TicketsOptions,
): (call: TicketCall) => Promise<unknown> {
  const { program, store } = options;
  const fields = ({ stamp, owner, size, ringsAtMs, expiresAtMs }: State): Omit<Item, 'id'> => ({
    stamp,
    owner,
    size,
    ringsAtMs,
    expiresAtMs,
    ...(program === 2 && { tag: tagOf({ stamp, owner, size }) }),
  });
  const tickets = cluster.entities(defineTicket(options), {
    store,
    stateLoss: 'accepted',
    shards: 8,
    passivateAfterMs: 400,
    index: { fields, lists: [['owner', 'size'], program === 1 ? ['size'] : ['tag', 'size']] },
  });
  return (call) => {
    switch (call.f) {
      case 'change':
        return tickets.get(call.id).ask.change(call.change, { timeoutMs });
      case 'look':
        return tickets.get(call.id).ask.look(undefined, { timeoutMs });
      case 'exists':
        return tickets.exists(call.id, { timeoutMs });
      case 'find':
        return tickets.find(call.query, { timeoutMs });
      case 'count':
        return tickets.count({ where: call.query.where }, { timeoutMs });
    }
  };
}
