// The panels about actors: throughput, protocols, mailboxes, stuck handlers and dropped messages.

import type { WaitingAsk } from '@actor/core';
import { compareInternalLast } from './internal-types.ts';
import { hasBacklog, listMailboxes } from './mailboxes.ts';
import { type Panel, type Row, numberColumn, textColumn, sortBySeverity } from './panel.ts';
import type { Snapshot } from './snapshot.ts';
import { sumDefined, sumOrZero, type Traffic } from './traffic.ts';
import { blockedForMs, blockerSeverity, analyzeWaits } from './wait-chains.ts';
import { actorName, formatCount, pluralize, formatDuration, formatList, formatRate } from './format.ts';

export function throughputPanel({ nodes }: Traffic): Panel {
  const handled = sumDefined(nodes.map((node) => node.handled));
  return {
    id: 'rates',
    title: 'Messages per second',
    summary: handled === undefined ? 'Available after the next refresh' : `${formatRate(handled)} handled`,
    columns: [textColumn('Node'), numberColumn('Handled'), numberColumn('Sent'), numberColumn('Dropped')],
    rows: sortBySeverity(
      nodes.map(({ nodeId, handled, sent, lost }) => ({
        level: (lost ?? 0) > 0 ? 'warning' : undefined,
        cells: [nodeId, formatRate(handled), formatRate(sent), formatRate(lost)],
      })),
    ),
  };
}

export function protocolsPanel({ protocols: items }: Traffic): Panel {
  const hasLatency = items.some(({ p99Ms }) => p99Ms !== undefined);
  return {
    id: 'protocols',
    title: 'Protocols',
    emptyText: 'no actors',
    summary: pluralize(sumOrZero(items.map((item) => item.actors)), 'actor'),
    columns: [
      ...[textColumn('Protocol'), numberColumn('Actors'), numberColumn('Queued')],
      ...[numberColumn('Handled/s'), numberColumn('Failed/s'), ...(hasLatency ? [numberColumn('p99')] : [])],
    ],
    rows: sortBySeverity(
      items
        .toSorted((a, b) => compareInternalLast(a.protocol, b.protocol))
        .map(({ protocol, actors, waiting, handledPerSecond, failedPerSecond, p99Ms }) => ({
          level: (failedPerSecond ?? 0) > 0 ? 'warning' : undefined,
          cells: [
            ...[protocol, formatCount(actors), formatCount(waiting)],
            ...[formatRate(handledPerSecond), formatRate(failedPerSecond)],
            ...(hasLatency ? [formatDuration(p99Ms)] : []),
          ],
        })),
    ),
  };
}

export function mailboxesPanel(snapshot: Snapshot): Panel {
  const items = listMailboxes(snapshot);
  return {
    id: 'mailboxes',
    title: 'Largest mailboxes',
    emptyText: 'all mailboxes are empty',
    summary:
      items[0] === undefined
        ? 'All mailboxes are empty'
        : `${formatCount(items[0].waiting)} queued in the largest mailbox`,
    columns: [textColumn('Actor'), numberColumn('Queued'), numberColumn('Oldest'), textColumn('Node')],
    rows: items.map((item) => ({
      level: hasBacklog(item) ? 'warning' : undefined,
      cells: [actorName(item.actor), formatCount(item.waiting), formatDuration(item.oldestMs), item.nodeId],
      actors: [[item.actor]],
    })),
  };
}

const callerName = ({ from }: Pick<WaitingAsk, 'from'>): string =>
  from === undefined ? 'code outside any actor' : actorName(from);

export function stuckHandlersPanel(snapshot: Snapshot): Panel {
  const { blockers, cycles } = analyzeWaits(snapshot);
  const deadlockRows = cycles.flatMap((cycle) =>
    cycle.map((run): Row => {
      const others = cycle.filter((item) => item !== run).map(({ actor }) => actor);
      const { actor, message = '–', forMs } = run;
      return {
        level: 'broken',
        cells: [actorName(actor), message, formatDuration(forMs), formatList(others.map(actorName))],
        actors: [[actor], [], [], others],
      };
    }),
  );
  const others = blockers.map((blocker): Row => {
    const { actor, run, asks } = blocker;
    const callers = formatList([...new Set(asks.map(callerName))]) || 'none';
    const message = (run ?? asks[0])?.message ?? '–';
    return {
      level: blockerSeverity(blocker),
      cells: [actorName(actor), message, formatDuration(blockedForMs(blocker)), callers],
      actors: [[actor], [], [], [...new Set(asks.flatMap(({ from }) => from ?? []))]],
    };
  });
  const rows = sortBySeverity([...deadlockRows, ...others]);
  return {
    id: 'waiting',
    title: 'Stuck handlers and asks',
    emptyText: 'no stuck handlers',
    summary: rows.length === 0 ? 'None' : pluralize(rows.length, 'actor'),
    columns: [
      textColumn('Actor'),
      textColumn('Message'),
      numberColumn('Duration'),
      textColumn('Waiting callers'),
    ],
    rows,
  };
}

export function deadLettersPanel({ deadLetters: items }: Traffic): Panel {
  const lost = sumOrZero(items.map((item) => item.count));
  return {
    id: 'dead-letters',
    title: 'Dropped messages',
    emptyText: 'no dropped messages',
    summary: lost === 0 ? 'None' : `${formatCount(lost)} since the nodes started`,
    columns: [textColumn('Reason'), numberColumn('Per second'), numberColumn('Total')],
    rows: sortBySeverity(
      items
        .toSorted((a, b) => b.count - a.count)
        .map(({ reason, count: each, perSecond: now }) => ({
          level: (now ?? 0) > 0 ? 'warning' : undefined,
          cells: [reason, formatRate(now), formatCount(each)],
        })),
    ),
  };
}
