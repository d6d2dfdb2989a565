// Makes an entity a member of its totals, by letting their reporters observe each of its transactions.

import type { ClusterManager } from '@actor/cluster';
import { type ActorRef, ask, type AskSpec, type Entity, type Reminder, tell } from '@actor/core';
import { assert, hasStoredState, messageOf, optionsError } from '@actor/core/plugin';
import { type AnyContext, extendEntity, type Handler, type Handlers, handlersOf } from './extend-entity.ts';
import { measure } from './measurement.ts';
import type { Ledger } from './member-ledger.ts';
import { Ledgers, reportName, TotalReporter } from './total-reporter.ts';
import type { AnyTotal } from './total.ts';

export type MemberMessages = {
  'totals-delete': AskSpec<void, void>;
  /** Replies with the entity's ledger for the total with this name. */
  'totals-ledger': AskSpec<string, Ledger | undefined>;
};

/** The reporters of each activation, by its own ref. `ctx.local` belongs to the application. */
const reportersByActivation = new WeakMap<ActorRef, readonly TotalReporter[]>();

function reportersOf(ctx: AnyContext): readonly TotalReporter[] {
  const reporters = reportersByActivation.get(ctx.self);
  assert(reporters !== undefined, 'onStart has loaded the reporters');
  return reporters;
}

function reportAll(ctx: AnyContext, isRecount: boolean): void {
  for (const reporter of reportersOf(ctx)) reporter.report(ctx, isRecount);
}

// The previous release deletes a member with the ask `totals-delete`, and stores its expiry as this reminder.
const expiryName = 'totals-expire';
const deleteMember: Handler = (ctx) => ctx.delete();

export const expiryOf = (reminders: readonly Reminder[]): number | undefined =>
  reminders.find(({ name }) => name === expiryName)?.dueMs;

async function convertExpiry(ctx: AnyContext): Promise<void> {
  const reminder = (await ctx.reminders()).find(({ name }) => name === expiryName);
  if (reminder === undefined) return;
  ctx.forget(expiryName);
  ctx.deleteAt(reminder.dueMs ?? ctx.now());
}

/** Adds the messages even if there is no total, because the previous or the next deploy may have one. */
export function withTotalMessages(entity: Entity): Entity {
  const on: Record<string, Handler> = {
    async recount(ctx) {
      // The ledger would store an entity that doesn't exist.
      if (hasStoredState(ctx)) reportAll(ctx, true);
    },
    [reportName](ctx) {
      ctx.forget(reportName);
      reportAll(ctx, false);
    },
    [expiryName]: deleteMember,
    'totals-delete': deleteMember,
    'totals-ledger': async (ctx, name: string) => ctx.collection(Ledgers).get(name),
  };
  const added = {
    recount: ask(),
    [reportName]: tell(),
    [expiryName]: tell(),
    'totals-delete': ask(),
    'totals-ledger': ask(),
  };
  return extendEntity(entity, added, { on });
}

export function withReports(entity: Entity, totals: readonly AnyTotal[], cluster: ClusterManager): Entity {
  const { on, onStart, onTerminated } = handlersOf(entity);
  const observe = (handler: Handler) => (totals.length === 0 ? handler : observeHandler(handler));
  const transactions = Object.entries(on).filter(
    ([name]) => entity.protocol.messages[name]?.kind !== 'stream',
  );
  const handlers: Handlers = {
    on: Object.fromEntries(transactions.map(([name, handler]) => [name, observe(handler)])),
    onTerminated: onTerminated && observe(onTerminated),
    async onStart(ctx, payload) {
      for (const total of totals) requireNoGroup(total, entity.definition.state?.(ctx.args));
      const reporters = await Promise.all(totals.map((total) => TotalReporter.load(ctx, total, cluster)));
      reportersByActivation.set(ctx.self, reporters);
      await convertExpiry(ctx);
      if (onStart !== undefined) await observe(onStart)(ctx, payload);
    },
  };
  return extendEntity(entity, {}, handlers);
}

/** Rejects the totals with which no entity could start. */
export function requireValidTotals(
  entity: Entity,
  totals: Readonly<Record<string, AnyTotal>>,
  argsOf: ((id: string) => unknown) | undefined,
): void {
  for (const [name, total] of Object.entries(totals)) {
    if (typeof total?.options?.by !== 'function')
      throw optionsError([{ path: `totals.${name}`, message: 'must be the result of total()' }]);
    let initialState: unknown;
    try {
      initialState = entity.definition.state?.(argsOf?.('example'));
    } catch {
      // The arguments need a real id or a started node, so only `onStart` can check the total.
      continue;
    }
    requireNoGroup(total, initialState);
  }
}

/** Every id has the initial state before it is stored, so a group could not tell which of those entities exist. */
function requireNoGroup(total: AnyTotal, initialState: unknown): void {
  try {
    if (!measure(total, initialState).group) return;
  } catch (error) {
    throw optionsError([{ path: total.name, message: `throws for the initial state: ${messageOf(error)}` }]);
  }
  throw optionsError([{ path: `${total.name}.by`, message: 'must return undefined for the initial state' }]);
}

/** A handler that cancels all of its reminders must not cancel the next report. */
function hideReportReminder(ctx: AnyContext): void {
  const all = ctx.reminders.bind(ctx);
  const value = () => all().then((reminders) => reminders.filter(({ name }) => name !== reportName));
  Object.defineProperty(ctx, 'reminders', { value, configurable: true });
}

function observeHandler(handler: Handler): Handler {
  const observed: Handler = (ctx, payload) => {
    const observers = reportersOf(ctx).map((reporter) => reporter.observe(ctx));
    hideReportReminder(ctx);
    const finish = (reply: unknown): unknown => {
      for (const onHandled of observers) onHandled();
      return reply;
    };
    const reply = handler(ctx, payload);
    const isThenable =
      typeof (reply as Partial<PromiseLike<unknown>> | null | undefined)?.then === 'function';
    return isThenable ? Promise.resolve(reply).then(finish) : finish(reply);
  };
  // Keep the handler's kind, because only an async handler may await, and only synchronous ones share writes.
  const asAsync: Handler = async (ctx, payload) => observed(ctx, payload);
  return handler.constructor === asAsync.constructor ? asAsync : observed;
}
