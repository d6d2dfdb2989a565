// Makes an entity report to its totals. Each transaction compares the entity's values before and after its handler.
// A change sets a reminder for the next report. An entity that leaves a group, or is deleted, sends its last report in
// that same transaction. An ordinary expiry runs no handler, so a member's expiry is a reminder that deletes it.

import { hash } from 'node:crypto';
import { isDeepStrictEqual, types } from 'node:util';
import { ask, type Entity, message, type Protocol, type Reminder, tell } from '@actor/core';
import { optionsError, shown } from '@actor/core/plugin';
import { type AnyContext, extendEntity, type Handler, handlersOf } from './extend-entity.ts';
import type { AllGroupMessages, Report, Sums, TotalOptions, Values } from './total.ts';

export type AnyTotal = Protocol<AllGroupMessages> & { readonly options: TotalOptions };

/** An entity's values. `group` is empty if the entity has none. */
type Measurement = Sums & { readonly group: string };

/** These name both a reminder and its message. */
const [reportName, expiryName] = ['totals-report', 'totals-expire'];

export const expiryOf = (reminders: readonly Reminder[]): number | undefined =>
  reminders.find(({ name }) => name === expiryName)?.dueMs;

export function withTotals(entity: Entity, totals: readonly AnyTotal[]): Entity {
  const { on, onStart, onTerminated } = handlersOf(entity);
  const observe = (handler: Handler): Handler => observeHandler(handler, totals);
  const remove = observe((ctx) => ctx.delete());
  const start = onStart && observe(onStart);
  const transactions = Object.entries(on).filter(
    ([name]) => entity.protocol.messages[name]?.kind !== 'stream',
  );
  return extendEntity(
    entity,
    { [reportName]: tell(), [expiryName]: tell(), 'totals-delete': ask() },
    {
      on: {
        ...Object.fromEntries(transactions.map(([name, handler]) => [name, observe(handler)])),
        [reportName](ctx) {
          ctx.forget(reportName);
          reportAll(ctx, totals);
        },
        [expiryName]: remove,
        'totals-delete': remove,
      },
      onTerminated: onTerminated && observe(onTerminated),
      async onStart(ctx, payload) {
        requireNoGroup(totals, entity.definition.state?.(ctx.args));
        // The entity may have got an ordinary expiry before its type had totals.
        const expiresAt = await ctx.expiresAt();
        if (expiresAt !== undefined) {
          ctx.deleteAt(null);
          ctx.remind(expiryName, { at: expiresAt }, message(expiryName) as never);
        }
        await start?.(ctx, payload);
      },
    },
  );
}

/** Adds the ask `recount`, which reports an entity that has not changed since a total was added. */
export const withRecount = (entity: Entity, totals: readonly AnyTotal[]): Entity =>
  extendEntity(entity, { recount: ask() }, { on: { recount: (ctx) => reportAll(ctx, totals) } });

function reportAll(ctx: AnyContext, totals: readonly AnyTotal[]): void {
  for (const one of totals) send(ctx, one, measure(one, ctx.state));
}

/** Every id has the initial state before it is stored, so a group could not tell which of those entities exist. */
function requireNoGroup(totals: readonly AnyTotal[], initialState: unknown): void {
  for (const { name, options } of totals)
    if (options.by(initialState))
      throw optionsError([{ path: `${name}.by`, message: 'must return undefined for the initial state' }]);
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
  // Only a handler that is declared async may wait, and only the others share their writes.
  return types.isAsyncFunction(handler) ? async (ctx, payload) => observed(ctx, payload) : observed;
}

/** Replaces the methods that delete the entity, in the context of one transaction. */
function interceptDeletion(ctx: AnyContext): { readonly isRequested: boolean } {
  const deletion = { isRequested: false };
  const remove = ctx.delete.bind(ctx);
  const expire = message(expiryName) as never;
  const methods: Partial<AnyContext> = {
    delete() {
      remove();
      deletion.isRequested = true;
    },
    deleteAfter: (afterMs) =>
      afterMs === null ? ctx.forget(expiryName) : ctx.remind(expiryName, { afterMs }, expire),
    deleteAt: (at) => (at === null ? ctx.forget(expiryName) : ctx.remind(expiryName, { at }, expire)),
    expiresAt: () => ctx.reminders().then(expiryOf),
  };
  Object.defineProperties(ctx, Object.getOwnPropertyDescriptors(methods));
  return deletion;
}

function reportChange(ctx: AnyContext, total: AnyTotal, before: Measurement, isDeleted: boolean): void {
  const after = measure(total, ctx.state);
  if (after.group !== before.group) {
    send(ctx, total, before, { hasLeft: true });
    const baseline = before.cumulative;
    if (Object.values(baseline).some((value) => value !== 0)) send(ctx, total, after, { baseline });
  }
  if (isDeleted) send(ctx, total, after, { hasLeft: true });
  else if (after.group !== '' && !isDeepStrictEqual(before, after)) {
    // Setting the same schedule again doesn't postpone it, and it fires again after a failure. The second spreads the
    // members' reports over the minute.
    const second = hash('sha256', ctx.entityId, 'buffer').readUInt16BE() % 60;
    ctx.remind(reportName, { cron: `${second} * * * * *` }, message(reportName) as never);
  }
}

function send(
  ctx: AnyContext,
  total: AnyTotal,
  { group, ...sums }: Measurement,
  more?: Partial<Report>,
): void {
  if (group !== '') ctx.outbox(total, group).tell.report({ member: ctx.entityId, ...sums, ...more });
}

function measure({ name, options }: AnyTotal, state: unknown): Measurement {
  const valuesOf = (functions: TotalOptions['current'] = {}): Values => {
    const values: Values = {};
    for (const [field, compute] of Object.entries(functions)) {
      const value = compute(state);
      if (typeof value !== 'boolean' && !Number.isSafeInteger(value))
        throw new RangeError(
          `${name}.${field} must be an integer, not ${shown(value)}. Round it, or use a smaller unit.`,
        );
      values[field] = Number(value);
    }
    return values;
  };
  const group = options.by(state) ?? '';
  // An invalid id would otherwise fail each later report, instead of the handler that caused it.
  if (typeof group !== 'string' || group.length > 256)
    throw new RangeError(`${name}.by must return a string of up to 256 characters, not ${shown(group)}.`);
  return {
    group,
    current: group === '' ? {} : valuesOf(options.current),
    cumulative: valuesOf(options.cumulative),
  };
}
