// Checks that no message is lost silently: every message is processed, becomes a dead letter, or is reported
// to its sender as having an unknown outcome. A message that is reported as lost must not have run, unless the store
// has rejected its write. Only a killed process may lose messages silently.

import type { SystemStats } from '@actor/core';
import { type History, isEntity, nodeOf, type ProcessId, type Recorded } from '../history.ts';
import type { Violation } from './violation.ts';

const storeErrorCodes: ReadonlySet<unknown> = new Set([
  'ACTOR_NO_QUORUM',
  'ACTOR_STORAGE_UNAVAILABLE',
  'ACTOR_STORAGE_FULL',
]);

interface Message {
  readonly sent: Recorded & { readonly kind: 'sent' };
  received: boolean;
  processed: boolean;
  /** The dead letters and errors that claim that the message was never processed. */
  readonly lost: string[];
  reported: boolean;
}

/**
 * Returns a violation for each message that was lost silently or reported incorrectly.
 *
 * @example
 * expect(checkAccounted(result.history)).toEqual([]);
 */
export function checkAccounted(history: History): readonly Violation[] {
  const messages = new Map<number, Message>();
  const rejectedWrites = findRejectedWrites(history);
  const crashes: (Recorded & { readonly kind: 'process-crashed' })[] = [];
  for (const event of history) {
    if (event.kind === 'process-crashed') crashes.push(event);
    if (event.kind === 'sent') {
      messages.set(event.id, { sent: event, received: false, processed: false, lost: [], reported: false });
    } else if ('id' in event) applyEvent(messages.get(event.id), event, rejectedWrites.has(event.id));
  }
  const mayBeLostInCrash = ({ sent }: Message): boolean =>
    crashes.some(
      ({ process, atMs }) =>
        atMs >= sent.atMs &&
        (process === sent.process ||
          isEntity(sent.receiver) ||
          nodeOf(process) === nodeOfReceiver(sent.receiver)),
    );
  const violations: Violation[] = [];
  for (const [id, message] of messages) {
    const problem = findProblem(message, mayBeLostInCrash(message));
    if (problem === undefined) continue;
    const { what, sender, receiver, atMs } = message.sent;
    violations.push({
      promise: 'G8',
      text: `The ${what} ${id} from ${sender} to ${receiver}, sent at ${atMs} ms, ${problem}.`,
    });
  }
  return violations;
}

/** Returns the ids of the calls to stored entities that failed with a store's error, and whose value no reply has shown. */
function findRejectedWrites(history: History): ReadonlySet<number> {
  const replies = history.filter((event) => event.kind === 'answered');
  const [states, values] = [
    new Set(replies.map(({ state }) => state)),
    new Set(replies.map(({ value }) => value)),
  ];
  // Only a stored state has the id of its entity.
  const unseen = new Set(
    history.flatMap((event) =>
      event.kind === 'called' && states.has(event.entity) && !values.has(event.id) ? event.id : [],
    ),
  );
  return new Set(
    history.flatMap((event) =>
      event.kind === 'settled' && unseen.has(event.id) && storeErrorCodes.has(event.code) ? event.id : [],
    ),
  );
}

function applyEvent(message: Message | undefined, event: Recorded, isRejectedWrite: boolean): void {
  if (message === undefined) return;
  if (event.kind === 'received') message.received = true;
  if (event.kind === 'processed') message.processed = true;
  if (event.kind === 'dead-letter') {
    if (event.isUnknown) message.reported = true;
    else message.lost.push(`${event.reason} at ${event.process}`);
  }
  if (event.kind !== 'settled' || event.how === 'value') return;
  message.reported = true;
  if (event.outcome === 'none' && event.code !== undefined && !isRejectedWrite)
    message.lost.push(`${event.code} to its sender`);
}

function findProblem(
  { received, processed, lost, reported }: Message,
  isExcused: boolean,
): string | undefined {
  const deadLetters = lost.filter((reason) => reason.includes(' at '));
  if (received && lost.length > 0) return `ran, but was reported as lost: ${lost.join(', ')}`;
  if (deadLetters.length > 1) return `was reported as lost more than once: ${deadLetters.join(', ')}`;
  if (processed || reported || lost.length > 0 || isExcused) return undefined;
  return received
    ? 'started but did not finish, and no failure was reported'
    : 'vanished without being processed or reported';
}

function nodeOfReceiver(receiver: string): string {
  return receiver.slice(0, receiver.indexOf('/'));
}

/**
 * Checks that the message counters of all processes of a run add up: every sent message was processed, became
 * a dead letter, or was reported with an unknown outcome. Call it when no message is in flight.
 * @param hasCrashes - whether a process was killed during the run, in which case messages may be missing
 * @example
 * const counters = new Map([['node-1#1', cluster.system.stats()]]);
 * expect(checkCounters(counters, false)).toEqual([]);
 */
export function checkCounters(
  counters: ReadonlyMap<ProcessId, SystemStats>,
  hasCrashes: boolean,
): readonly Violation[] {
  let [sent, known, unknown] = [0, 0, 0];
  for (const stats of counters.values()) {
    sent += stats.sent;
    known += stats.processed + stats.deadLettered;
    unknown += stats.reportedUnknown;
  }
  const sum = `${sent} sent, ${known} processed or dead-lettered, ${unknown} reported unknown`;
  if (known > sent)
    return [
      { promise: 'G8', text: `The message counters don't add up (${sum}): a message was counted twice.` },
    ];
  if (known + unknown >= sent || hasCrashes) return [];
  return [
    {
      promise: 'G8',
      text: `The message counters don't add up (${sum}): ${sent - known - unknown} messages vanished.`,
    },
  ];
}
