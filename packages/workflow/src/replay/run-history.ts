// Converts between a stored history and what `history()` returns.

import type { HistoryEntry, RunHistory } from '../contract/status.ts';
import type { HistoryBounds } from '../history/bounds.ts';
import { getStartedBy, type History } from '../history/history.ts';
import { isMarker, isStrict } from '../history/keys.ts';
import { seedOf } from './random-values.ts';
import type { ReplayInput } from './replay.ts';
import { type LoggedEntry, allEntriesInOrder } from '../history/retry.ts';
import { callHashesOf, hashReply } from './sent.ts';
import { hasSideEffects, stepIdOf, parseStepId } from '../history/step-id.ts';

const toPublicEntry = ({
  position: _,
  isPaged: __,
  originalVersion: ___,
  hasNoUndo: ____,
  ...entry
}: LoggedEntry): HistoryEntry => entry;

export function toRunHistory(id: string, history: History, bounds: HistoryBounds): RunHistory {
  const { historyMaxBytes, historyMaxSteps, inlineMaxBytes } = bounds;
  const { round, entries, cancellation, waits } = history;
  const { number = 0, input, beganMs = 0 } = round ?? {};
  const log = allEntriesInOrder(history).filter((entry) => !isMarker(entry));
  const indexes = new Map(log.map((entry, index) => [entry, index]));
  const order = entries.flatMap((entry) => indexes.get(entry) ?? []);
  const countUpTo = (end: number | undefined): number | undefined =>
    end && entries.slice(0, end).filter((entry) => !isMarker(entry)).length;
  const started = Object.entries(waits).flatMap(([step, { start, calls }]) =>
    start === undefined || !hasSideEffects(parseStepId(step))
      ? []
      : {
          ...parseStepId(step),
          version: start.version,
          askedAt: countUpTo(start.askedAt),
          child: start.child,
          payloadHash: start.payloadHash,
          ...callHashesOf(calls?.[0]),
        },
  );
  const keys = new Set(entries.map(({ message }) => message?.key));
  const replies = history.receipts.flatMap(({ name, key, answer, isReplayed }) =>
    isReplayed === true && answer !== undefined && keys.has(key)
      ? { name, key, hash: hashReply(answer.value) }
      : [],
  );
  const result: RunHistory = {
    id,
    round: number,
    input,
    beganMs,
    seed: round && seedOf(round.token),
    strict: isStrict(history) || undefined,
    versionRead: history.versionRead,
    startedBy: getStartedBy(history),
    label: (history.first ?? round)?.label,
    scheduledMs: (history.first ?? round)?.scheduledMs,
    entries: log.map(toPublicEntry),
    replayOrder: order.length === log.length && order.every((index, at) => index === at) ? undefined : order,
    started: started.length === 0 ? undefined : started,
    failedAttempts: history.failedAttempts,
    replies: replies.length === 0 ? undefined : replies,
    cancelledAfter: countUpTo(cancellation?.after),
    limits: round && { historyMaxBytes, historyMaxSteps, inlineMaxBytes },
  };
  return JSON.parse(JSON.stringify(result)) as RunHistory;
}

export function toReplayInput({
  entries,
  replayOrder,
  started = [],
  cancelledAfter,
  strict,
}: RunHistory): ReplayInput {
  return {
    entries: replayOrder?.flatMap((index) => entries[index] ?? []) ?? [...entries],
    spares: [],
    strict,
    waits: Object.fromEntries(started.map((step) => [stepIdOf(step), { tries: 0, start: step }])),
    cancellation: cancelledAfter === undefined ? undefined : { why: '', after: cancelledAfter },
  };
}
