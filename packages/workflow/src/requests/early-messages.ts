// Expires messages that were sent to an id whose run was never started. The messages were acknowledged, so
// the entity is woken to log their loss.

import { childOutcomeMessageName, type History } from '../history/history.ts';
import { earlyMessageRetentionMs, hasEarlyMessages } from '../replay/waits.ts';
import type { Runner } from '../runs/runner.ts';

/**
 * Logs the expired messages of an id whose run was never started, and returns the history fields to retain
 * without them. Returns undefined if no message has expired.
 */
export function expireEarlyMessages(runner: Runner): Partial<History> | undefined {
  const { history } = runner.journal;
  if (!hasEarlyMessages(history)) return undefined;
  // These getters read the clock and create a logger, which most runs never need.
  const { host, nowMs, log } = runner;
  const { summary, sinceMs, starts = {}, inbox, receipts } = history;
  const expired = inbox.filter(({ atMs }) => atMs + earlyMessageRetentionMs(host.keepMs) <= nowMs);
  if (expired.length === 0) return undefined;
  const names = expired.map(({ name }) => name).filter((name) => name !== childOutcomeMessageName);
  if (names.length > 0)
    log.warn(
      { count: names.length, names: [...new Set(names)] },
      'unread messages expired because their run was never started',
    );
  return {
    summary,
    sinceMs,
    starts,
    inbox: inbox.filter((one) => !expired.includes(one)),
    receipts: receipts.filter(
      ({ name, key }) => !expired.some((one) => one.name === name && one.key === key),
    ),
  };
}
