// Handles stashed requests again after a delay, for requests that wait for something that may not notify the run.

import type { RunContext } from '../runs/journal.ts';
import { replyLater, type ReplyLater } from './requests.ts';

export interface RecheckState {
  /** True if a timer is set that will handle the stashed requests again. */
  hasRecheckTimer?: boolean;
}

export const recheckDelayMs = 2_000;

/**
 * Returns `replyLater`, so that the caller stashes the current request, and sets a timer that handles the
 * stashed requests again.
 */
export function retryStashedLater(ctx: RunContext & { readonly args: RecheckState }): ReplyLater {
  if (ctx.args.hasRecheckTimer === true) return replyLater;
  ctx.args.hasRecheckTimer = true;
  ctx.after(recheckDelayMs, () => {
    ctx.args.hasRecheckTimer = false;
    ctx.unstashAll();
  });
  return replyLater;
}
