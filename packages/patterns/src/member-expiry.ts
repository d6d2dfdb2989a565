// Lets a total see the deletion of a member. An ordinary expiry runs no handler, so a member's expiry is a reminder that
// deletes it.

import { message, type Reminder, type ReminderTime } from '@actor/core';
import type { AnyContext, Handler } from './extend-entity.ts';
import { everyMinute } from './hosting.ts';
import { measure, requireValid } from './measurement.ts';
import { reportName } from './total-reporter.ts';
import type { AnyTotal } from './total.ts';

/** The name of both a reminder and its message. */
export const expiryName = 'totals-expire';

export const expiryOf = (reminders: readonly Reminder[]): number | undefined =>
  reminders.find(({ name }) => name === expiryName)?.dueMs;

const setExpiry = (ctx: AnyContext, time: ReminderTime | null): void =>
  time === null ? ctx.forget(expiryName) : ctx.remind(expiryName, time, message(expiryName) as never);

/** A reminder that keeps failing is given up, unless it recurs. */
const repeatExpiry = (ctx: AnyContext): void =>
  ctx.remind(expiryName, everyMinute, message(expiryName, 'recurring') as never);

/** Returns a handler that calls `expire`, but first makes the expiry recur if a total can't be computed. */
export function retryingExpiry(expire: Handler, totals: readonly AnyTotal[]): Handler {
  return (ctx, payload) => {
    try {
      for (const total of totals) {
        const last = { ...measure(total, ctx.state), current: {} };
        if (last.group !== '') requireValid(total, last);
      }
    } catch (error) {
      if (payload === 'recurring') throw error;
      return repeatExpiry(ctx);
    }
    return expire(ctx, payload);
  };
}

/** Repeats an expiry that was given up, and converts one after a deploy has added the first total or removed the last. */
export async function resumeExpiry(ctx: AnyContext, hasTotals: boolean): Promise<void> {
  const reminder = (await ctx.reminders()).find(({ name }) => name === expiryName);
  if (reminder !== undefined && reminder.dueMs === undefined) repeatExpiry(ctx);
  const at = hasTotals ? await ctx.expiresAt() : reminder?.dueMs;
  if (at === undefined) return;
  ctx.deleteAt(hasTotals ? null : at);
  setExpiry(ctx, hasTotals ? { at } : null);
}

/** Replaces the methods that delete the entity, and hides the totals' reminders, in the context of one transaction. */
export function interceptDeletion(ctx: AnyContext): { readonly isRequested: boolean } {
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
