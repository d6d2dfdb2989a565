// Builds a plain-data snapshot of what a system's actors are doing. Its cost is bounded: a million actors
// take no longer than a few thousand.

import type { DeadLetterReason } from '../contract/dead-letter.ts';
import { errorHead } from '../values/error-data.ts';
import type { Failure } from '../kernel/failures.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { PendingAsk } from '../ref/ask.ts';
import type { MailboxInspection, MailboxSampler } from './mailboxes.ts';

/** The result of {@link ActorSystem.inspect}. */
export interface SystemInspection {
  /** Up to 100 protocols, ordered by the number of handled messages. */
  readonly protocols: readonly ProtocolInspection[];
  /** Up to 20 actors with queued messages, starting with the fullest mailbox. */
  readonly mailboxes: readonly MailboxInspection[];
  /** Up to 100 asks from this system that have been waiting for at least a second, oldest first. Long polls are left out. */
  readonly asks: readonly WaitingAsk[];
  /** The number of dead letters since the start, by reason. */
  readonly deadLetters: readonly { readonly reason: DeadLetterReason; readonly count: number }[];
}

/** Statistics for all actors of one protocol. */
export interface ProtocolInspection {
  readonly protocol: string;
  /** The number of running actors. */
  readonly actors: number;
  /** The number of queued messages. It is an estimate while more than 2,500 actors are busy. */
  readonly waiting: number;
  /** The number of messages whose handler has finished since the start. */
  readonly handled: number;
  /** The number of handled messages whose handler threw. Refusals are not counted. */
  readonly failed: number;
  /**
   * The most recent failure. `error` holds only the error's name, because its message may contain user data.
   */
  readonly lastFailure?:
    | {
        readonly actor: string;
        readonly message: string | undefined;
        readonly error: string;
        readonly atMs: number;
      }
    | undefined;
  /**
   * The handlers that have failed at least three times over at least five seconds, until five minutes pass without a
   * failure. The counts start at `sinceMs`, and the other fields describe the latest failure. Absent if there are none.
   */
  readonly failingHandlers?:
    | readonly {
        readonly message: string;
        readonly sinceMs: number;
        readonly failed: number;
        readonly succeeded: number;
        readonly actor: string;
        readonly error: string;
        readonly atMs: number;
      }[]
    | undefined;
  /** The 99th percentile of handler durations over the last five minutes, or undefined without metrics. */
  readonly p99Ms?: number | undefined;
}

/** An ask that has been waiting for its reply for at least a second. */
export interface WaitingAsk {
  /** The address of the calling actor, or undefined if the ask didn't come from an actor. */
  readonly from: string | undefined;
  /** The address of the actor that was asked. */
  readonly to: string;
  readonly message: string;
  readonly forMs: number;
}

const reportedProtocolsMax = 100;
const reportedAsksMax = 100;
const longAskMs = 1_000;
/** The maximum number of pending asks to scan. Those with the earliest deadlines are scanned first. */
const asksScannedMax = 5_000;

export function inspect(kernel: Kernel, mailboxes: MailboxSampler): SystemInspection {
  const { deepest, waiting } = mailboxes.sample();
  const protocols = [...kernel.counts.protocols()]
    .filter(({ runningActorCount, handled }) => runningActorCount > 0 || handled > 0)
    .toSorted((a, b) => b.handled - a.handled)
    .slice(0, reportedProtocolsMax)
    .map((counts) => {
      const { protocol, runningActorCount, handled } = counts;
      const p99Ms = kernel.meter?.p99Ms(protocol);
      const { last } = counts.failures;
      const failingHandlers = counts.failures
        .ongoingSeries(kernel.runtime.wallMs())
        .map(([message, series]) => ({
          ...summarizeFailure(series.last),
          message,
          sinceMs: series.sinceMs,
          failed: series.count,
          succeeded: (counts.messages.get(message)?.ok ?? 0) - series.okBefore,
        }));
      return {
        protocol,
        actors: runningActorCount,
        waiting: waiting.get(protocol)?.messages ?? 0,
        handled,
        failed: counts.sum('failed'),
        ...(last !== undefined && { lastFailure: summarizeFailure(last) }),
        ...(failingHandlers.length > 0 && { failingHandlers }),
        ...(p99Ms !== undefined && { p99Ms }),
      };
    });
  return {
    protocols,
    mailboxes: deepest,
    asks: findLongWaitingAsks(kernel),
    deadLetters: [...kernel.deadLetterCounts].map(([reason, count]) => ({ reason, count })),
  };
}

const summarizeFailure = ({ actor, message, error, atMs }: Failure) => ({
  actor,
  message,
  error: errorHead(error).name.slice(0, 100),
  atMs,
});

function findLongWaitingAsks({ deadlines, runtime }: Kernel): readonly WaitingAsk[] {
  const nowMs = runtime.monotonicMs();
  const waitingMs = ({ deadlineMs, timeoutMs }: PendingAsk): number => nowMs - (deadlineMs - timeoutMs);
  return deadlines
    .next(asksScannedMax)
    .filter((entry): entry is PendingAsk => entry instanceof PendingAsk && !entry.isLongPoll)
    .filter((call) => waitingMs(call) >= longAskMs)
    .toSorted((a, b) => waitingMs(b) - waitingMs(a))
    .slice(0, reportedAsksMax)
    .map((call) => ({
      from: call.cause?.address,
      to: call.recipient.address,
      message: call.method.name,
      forMs: waitingMs(call),
    }));
}
