// An indexed entity that sets its reminder and expiry with each write, and checks each reminder against the
// state saved with it. Two application versions index it differently, as during a deploy.
import type { ClusterManager, FindQuery } from '@actor/cluster';
import { actor, ask, message, protocol, type SaveOptions, type StateStoreFactory, tell } from '@actor/core';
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
  readonly how: 'create' | 'save' | 'record' | 'transaction' | 'delete';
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
  /** Saves in a transaction, if the store supports transactions. */
  readonly transact?: (ctx: Savable, options: SaveOptions) => Promise<void>;
  readonly broken: (why: string) => void;
  /**
   * Reports an early reminder. That is allowed if the clock was set back between the reminder firing and its
   * handler.
   */
  readonly early: (why: string) => void;
}

interface Savable {
  save(options?: SaveOptions): Promise<void>;
}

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

function defineTicket({ transact, broken, early }: TicketsOptions) {
  return actor(Ticket, {
    state: (): State & { readonly padding: string } => ({ ...emptyState, padding }),
    apply: (state, patch: Partial<State>) => void Object.assign(state, patch),
    on: {
      async change(ctx, change) {
        const { step, how } = change;
        const exists = ctx.state.step > 0;
        if (exists === (how === 'create') || step <= ctx.state.step) return exists;
        const [patch, options] = planWrite(change, ctx.now(), ctx.state);
        if (how === 'delete') await ctx.delete();
        else if (how === 'record') await ctx.record(patch, options);
        else if (how === 'transaction' && transact)
          await saveOrRollBack(ctx.state, patch, () => transact(ctx, options));
        else await saveOrRollBack(ctx.state, patch, () => ctx.save(options));
        return exists;
      },
      async ring(ctx, step) {
        const { bell, ringsAtMs } = ctx.state;
        const what = `ticket ${ctx.entityId} received the reminder for step ${step}`;
        if (bell !== step || ringsAtMs === null)
          return broken(`${what}, but its saved state is ${JSON.stringify(ctx.state)}`);
        if (ctx.now() < ringsAtMs) early(`${what}, ${ringsAtMs - ctx.now()} ms early`);
        const patch = { ringsAtMs: null };
        await (step % 2 === 0 ? ctx.record(patch) : saveOrRollBack(ctx.state, patch, () => ctx.save()));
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

function planWrite(
  { step, content, ringInMs, expireInMs }: Change,
  nowMs: number,
  { ringsAtMs }: State,
): readonly [Partial<State>, SaveOptions] {
  const [wantedAt, deleteAt] = [ringInMs, expireInMs].map((ms) =>
    typeof ms === 'number' ? Math.ceil(nowMs + ms) : ms,
  );
  // A due reminder that is set again for the same time still runs, and this model expects it to be replaced.
  const at = typeof wantedAt === 'number' && wantedAt === ringsAtMs ? wantedAt + 1 : wantedAt;
  const patch = {
    step,
    ...content,
    ...(at !== undefined && { bell: at === null ? 0 : step, ringsAtMs: at }),
    ...(deleteAt !== undefined && { expiresAtMs: deleteAt }),
  };
  if (at === undefined) return [patch, { deleteAt }];
  const remind =
    at === null
      ? { name: 'bell', time: null }
      : { name: 'bell', time: { at }, message: message('ring', step) };
  return [patch, { remind, deleteAt }];
}

/** Applies the patch and saves it, rolling the state back if the save fails. */
async function saveOrRollBack(state: State, patch: Partial<State>, save: () => Promise<void>): Promise<void> {
  const before = { ...state };
  Object.assign(state, patch);
  try {
    await save();
  } catch (error) {
    Object.assign(state, before);
    throw error;
  }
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
