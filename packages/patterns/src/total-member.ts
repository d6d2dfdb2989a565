// Makes an entity report to its totals. Each transaction compares the entity's values before and after its
// handler. A change sets a reminder for the next report. An entity that leaves a group, or is deleted, sends
// its last report in that same transaction. An ordinary expiry runs no handler, so a member's expiry is a
// reminder that deletes it.

import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import {
  ask,
  type Entity,
  message,
  type Protocol,
  type Reminder,
  type ReminderTime,
  tell,
} from '@actor/core';
import { optionsError, shown } from '@actor/core/plugin';
import { type AnyContext, extendEntity, type Handler, type Handlers, handlersOf } from './extend-entity.ts';
import type { AllGroupMessages, Report, TotalOptions, Values } from './total.ts';

export type AnyTotal = Protocol<AllGroupMessages> & { readonly options: TotalOptions };

/** An entity's values. `group` is empty if the entity has none. */
type Measurement = Omit<Report, 'member'> & { readonly group: string };

/** These name both a reminder and its message. */
const [reportName, expiryName] = ['totals-report', 'totals-expire'];

export const expiryOf = (reminders: readonly Reminder[]): number | undefined =>
  reminders.find(({ name }) => name === expiryName)?.dueMs;

/** Adds the messages even if there is no total, because the previous or the next deploy may have one. */
export function withTotalMessages(entity: Entity, totals: readonly AnyTotal[]): Entity {
  const on: Record<string, Handler> = {
    recount: (ctx) => reportAll(ctx, totals),
    [reportName](ctx) {
      ctx.forget(reportName);
      reportAll(ctx, totals);
    },
    [expiryName]: (ctx) => ctx.delete(),
    'totals-delete': (ctx) => ctx.delete(),
  };
  const added = { recount: ask(), [reportName]: tell(), [expiryName]: tell(), 'totals-delete': ask() };
  return extendEntity(entity, added, { on });
}

export function withReports(entity: Entity, totals: readonly AnyTotal[]): Entity {
  const { on, onStart, onTerminated } = handlersOf(entity);
  const observe = (handler: Handler) => (totals.length === 0 ? handler : observeHandler(handler, totals));
  const transactions = Object.entries(on).filter(
    ([name]) => entity.protocol.messages[name]?.kind !== 'stream',
  );
  const handlers: Handlers = {
    on: Object.fromEntries(transactions.map(([name, handler]) => [name, observe(handler)])),
    onTerminated: onTerminated && observe(onTerminated),
    async onStart(ctx, payload) {
      // Every id has the initial state before it is stored, so a group could not tell which of those entities
      // exist.
      for (const { name, options } of totals)
        if (options.by(entity.definition.state?.(ctx.args)))
          throw optionsError([
            { path: `${name}.by`, message: 'must return undefined for the initial state' },
          ]);
      await convertExpiry(ctx, totals.length > 0);
      if (onStart !== undefined) await observe(onStart)(ctx, payload);
    },
  };
  return extendEntity(entity, {}, handlers);
}

/** Converts an expiry from before a deploy that added the first total or removed the last. */
async function convertExpiry(ctx: AnyContext, hasTotals: boolean): Promise<void> {
  const at = hasTotals ? await ctx.expiresAt() : expiryOf(await ctx.reminders());
  if (at === undefined) return;
  ctx.deleteAt(hasTotals ? null : at);
  setExpiry(ctx, hasTotals ? { at } : null);
}

const setExpiry = (ctx: AnyContext, time: ReminderTime | null): void =>
  time === null ? ctx.forget(expiryName) : ctx.remind(expiryName, time, message(expiryName) as never);

function reportAll(ctx: AnyContext, totals: readonly AnyTotal[]): void {
  for (const one of totals) send(ctx, one, measure(one, ctx.state));
}

function observeHandler(handler: Handler, totals: readonly AnyTotal[]): Handler {
  const observed: Handler = (ctx, payload) => {
    const before = totals.map((one) => [one, measure(one, ctx.state)] as const);
    const deletion = interceptDeletion(ctx);
    const finish = (reply: unknown): unknown => {
      for (const [one, measurement] of before) reportChange(ctx, one, measurement, deletion.isRequested);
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

/**
 * Replaces the methods that delete the entity, and hides the reminders of this file, in the context of one
 * transaction.
 */
function interceptDeletion(ctx: AnyContext): { readonly isRequested: boolean } {
  const deletion = { isRequested: false };
  const [remove, reminders] = [ctx.delete.bind(ctx), ctx.reminders.bind(ctx)];
  const methods: Partial<AnyContext> = {
    delete() {
      remove();
      deletion.isRequested = true;
    },
    deleteAfter: (afterMs) => setExpiry(ctx, afterMs === null ? null : { afterMs }),
    deleteAt: (at) => setExpiry(ctx, at === null ? null : { at }),
    expiresAt: () => reminders().then(expiryOf),
    reminders: () =>
      reminders().then((all) => all.filter(({ name }) => name !== reportName && name !== expiryName)),
  };
  Object.defineProperties(ctx, Object.getOwnPropertyDescriptors(methods));
  return deletion;
}

function reportChange(ctx: AnyContext, total: AnyTotal, before: Measurement, isDeleted: boolean): void {
  const after = measure(total, ctx.state);
  const leave = (last: Measurement) => send(ctx, total, { ...last, current: {}, hasLeft: true });
  if (after.group !== before.group) {
    leave(before);
    const baseline = before.cumulative;
    if (Object.values(baseline).some((value) => value !== 0)) send(ctx, total, { ...after, baseline });
  }
  if (isDeleted) return leave(after);
  if (isDeepStrictEqual(before, after)) return;
  // Validate only the new values, so that a handler can still repair an invalid state.
  requireValid(total, after);
  if (after.group === '') return;
  // Use a recurring reminder, because setting it again doesn't postpone it, and it fires again after a
  // failure. Each member gets a fixed second, which spreads the reports over the minute.
  const second = hash('sha256', ctx.entityId, 'buffer').readUInt16BE() % 60;
  ctx.remind(reportName, { cron: `${second} * * * * *` }, message(reportName) as never);
}

function send(ctx: AnyContext, total: AnyTotal, measurement: Measurement): void {
  const { group, ...report } = measurement;
  if (group === '') return;
  requireValid(total, measurement);
  ctx.outbox(total, group).tell.report({ member: ctx.entityId, ...report });
}

function measure({ options }: AnyTotal, state: unknown): Measurement {
  const toNumber = (value: number | boolean) => (typeof value === 'boolean' ? Number(value) : value);
  const valuesOf = (functions: TotalOptions['current'] = {}): Values =>
    Object.fromEntries(Object.entries(functions).map(([name, compute]) => [name, toNumber(compute(state))]));
  const group = options.by(state) ?? '';
  const current = group === '' ? {} : valuesOf(options.current);
  return { group, current, cumulative: valuesOf(options.cumulative) };
}

function requireValid({ name }: AnyTotal, { group, current, cumulative, baseline = {} }: Measurement): void {
  if (typeof group !== 'string' || !/^\P{Surrogate}{0,256}$/u.test(group))
    throw new RangeError(`${name}.by must return up to 256 Unicode characters, not ${shown(group)}.`);
  for (const [field, value] of [current, cumulative, baseline].flatMap((values) => Object.entries(values)))
    if (!Number.isSafeInteger(value))
      throw new RangeError(
        `${name}.${field} must be an integer, not ${shown(value)}. Round it, or use a smaller unit.`,
      );
}
