// Combines the nodes' reports about outbox messages, and detects old backlogs and dead letters. This module is pure.

import type { OutboxInspection } from '@actor/cluster';
import { type Finding, limitFindings } from './finding.ts';
import { actorName, formatDuration, pluralize } from './format.ts';
import { linkTo } from './route.ts';
import type { Snapshot } from './snapshot.ts';
import { thresholds } from './thresholds.ts';

/** The messages that wait in one store for the entities of one type. */
export interface StoreBacklog {
  readonly kind: string;
  readonly store: string;
  readonly count: number;
  readonly oldestSentMs: number;
}

const listOutboxSnapshots = ({ nodes = [] }: Snapshot): readonly OutboxInspection[] =>
  nodes.flatMap(({ outbox = [] }) => outbox);

/** Returns the backlogs of the whole cluster, the oldest first. */
export function listBacklogs(snapshot: Snapshot): readonly StoreBacklog[] {
  const sums = new Map<string, StoreBacklog>();
  for (const { store, backlogs } of listOutboxSnapshots(snapshot))
    for (const { kind, count, oldestSentMs } of backlogs) {
      const sum = sums.get(`${store}/${kind}`) ?? { count: 0, oldestSentMs };
      const oldest = Math.min(sum.oldestSentMs, oldestSentMs);
      sums.set(`${store}/${kind}`, { kind, store, count: sum.count + count, oldestSentMs: oldest });
    }
  // Two store names with the same backlog are taken to name the same queue.
  const distinct = new Map(
    [...sums.values()].map((sum) => [`${sum.kind}/${sum.count}/${sum.oldestSentMs}`, sum]),
  );
  return [...distinct.values()].sort((a, b) => a.oldestSentMs - b.oldestSentMs);
}

/** Returns the stores that have dead letters. A queue that several stores name is listed once. */
export function listDeadLetterStores(snapshot: Snapshot): readonly { store: string; count: number }[] {
  const reports = listOutboxSnapshots(snapshot)
    .filter(({ deadLetters }) => deadLetters > 0)
    .sort((a, b) => (a.store < b.store ? -1 : 1));
  return reports
    .filter(
      (one, at) => at === reports.findIndex((other) => other.oldestDeadLetterId === one.oldestDeadLetterId),
    )
    .map(({ store, deadLetters }) => ({ store, count: deadLetters }));
}

export function outboxFindings(now: Snapshot): readonly Finding[] {
  const { atMs = 0 } = now;
  const backlogs = listBacklogs(now)
    .filter(({ oldestSentMs }) => atMs - oldestSentMs >= thresholds.outboxOldestMs)
    .map((backlog) => ({ ...backlog, failure: findFailureSince(now, backlog) }))
    .map(({ kind, store, count, oldestSentMs, failure }): Finding => ({
      key: `outbox:${store}/${kind}`,
      level: 'warning',
      panel: 'entities',
      includesDuration: true,
      text: `${pluralize(count, 'outbox message')} for ${kind} ${count === 1 ? 'is' : 'are'} waiting, the oldest for ${formatDuration(atMs - oldestSentMs)}`,
      advice: `The messages are in the store of ${store}. Their receivers are failing, unavailable or too slow.${describeFailure(failure)}`,
      failure,
      more: { href: linkTo({ view: 'errors' }), title: 'Errors' },
    }));
  const deadLetters = listDeadLetterStores(now).map(({ store, count }): Finding => ({
    key: `outbox-dead:${store}`,
    level: 'warning',
    panel: 'entities',
    text: `${pluralize(count, 'outbox message')} in the store of ${store} failed and will not be retried`,
    advice: `Retry or delete them in the console, or start with the CLI command "outbox dead-letters ${store}".`,
    more: { href: linkTo({ view: 'failed', work: 'dead-letter' }), title: 'Dead letters' },
  }));
  return limitFindings([...deadLetters, ...backlogs], 'outbox problem', 'not shown');
}

/** Returns the latest failure of an entity type. Late retries are too far apart to be reported as a failing handler. */
function findFailureSince(
  { nodes = [] }: Snapshot,
  { kind, oldestSentMs }: StoreBacklog,
): Finding['failure'] {
  const [last] = nodes
    .flatMap(({ protocols = [] }) =>
      protocols.flatMap(({ protocol, lastFailure }) => (lastFailure ? { ...lastFailure, protocol } : [])),
    )
    .filter(({ actor, atMs }) => actor.startsWith(`entity://${kind}/`) && atMs >= oldestSentMs)
    .sort((a, b) => b.atMs - a.atMs);
  return last?.message === undefined ? undefined : last;
}

const describeFailure = (last: Finding['failure']): string =>
  last ? ` Latest failure: ${actorName(last.actor)} threw ${last.error} in "${last.message}".` : '';
