import { describe, expect, test } from 'vitest';
import { limitFindings } from '../src/page/finding.ts';
import { findProblems, buildReport, type ClusterReport } from '../src/page/report.ts';
import type { NodeSnapshot, Snapshot } from '../src/page/snapshot.ts';
import {
  cluster,
  fullMailbox,
  group,
  healthy,
  largeCluster,
  lostNode,
  node,
  partition,
  type Scenario,
  stuckHandler,
} from './snapshots.ts';

const findingTexts = (now: Snapshot, before?: Snapshot): readonly string[] =>
  findProblems(now, before).map(({ text }) => text);
/** Returns the texts of the findings after the console has been open for ten seconds. */
const scenarioTexts = (scenario: Scenario): readonly string[] => findingTexts(scenario(10), scenario(0));

const [a, b, c] = ['node-1', 'node-2', 'node-3'];
const nodeIds = [a, b, c];
/** Returns a snapshot of three nodes, with the changes applied to the second. */
const withSecondNode = (changes: Partial<NodeSnapshot>, seconds = 0): Snapshot =>
  cluster(
    seconds,
    nodeIds.map((_, index) => node(index, seconds, nodeIds, index === 1 ? changes : {})),
  );

describe('cluster findings', () => {
  test('a healthy cluster has no findings', () => {
    expect(scenarioTexts(healthy)).toEqual([]);
  });

  test('a lost node is reported, with a warning that one more failure stops writes', () => {
    expect(findProblems(lostNode(0))).toMatchObject([
      {
        level: 'broken',
        text: 'node-2 was lost 14 seconds ago',
        advice: expect.stringMatching(/^If one more node fails, writes stop\. .*"NODE_NAME=node-2 DATA_DIR=/),
      },
    ]);
  });

  test('the minority side of a partition reports that writes are blocked', () => {
    expect(scenarioTexts(partition)).toEqual([
      'The cluster has no leader: writes are blocked',
      '3 of 5 nodes are not responding: node-3, node-4 and node-5',
    ]);
  });

  test('failed reminders are summed over all nodes', () => {
    const entities = [{ kind: 'order', count: 0, failedReminders: 2 }];
    const nodes = nodeIds.map((_, index) => node(index, 0, nodeIds, { entities }));
    expect(findingTexts(cluster(0, nodes))).toEqual(['6 reminders of order keep failing']);
  });

  test('a pending upgrade is a note, which names the nodes that the deploy has not reached', () => {
    const findings = (...versions: object[]) =>
      findProblems(
        cluster(
          0,
          versions.map((fields, index) => node(index, 0, nodeIds, fields)),
        ),
      );
    const [pending, upgraded] = [8, 9].map((clusterVersion) => ({ releaseVersion: 9, clusterVersion })) as [
      object,
      object,
    ];
    const note = { level: 'note', text: 'The upgrade from version 8 to 9 is pending' };
    expect(findings(pending, pending, pending)).toMatchObject([
      { ...note, advice: 'Once you won’t roll back, run the CLI command "upgrade".' },
    ]);
    expect(findings(pending, pending, {})).toMatchObject([
      { ...note, advice: expect.stringContaining(`the deploy has reached ${nodeIds[2]} and`) },
    ]);
    expect(findings(upgraded, upgraded, pending)).toEqual([]);
    expect(findings({ releaseVersion: 9 }, { releaseVersion: 9 }, {})).toEqual([]);
  });

  test('unreadable stored states are summed over all nodes', () => {
    const entities = [{ kind: 'order', count: 0, unreadable: 2 }];
    const nodes = nodeIds.map((_, index) => node(index, 0, nodeIds, { entities }));
    expect(findingTexts(cluster(0, nodes))).toEqual([
      "The stored state of 6 order entities can't be read, so messages to them are rejected",
    ]);
  });

  test('a stuck handler is reported with the number of asks that wait for it', () => {
    expect(findProblems(stuckHandler(0))).toMatchObject([
      {
        text: 'A handler of cart/ada has been running for 48 s, with 3 asks waiting',
        advice: 'It is handling "pay" on node-2.',
      },
    ]);
  });

  test("messages dropped by a full mailbox are reported with the mailbox's actor", () => {
    expect(findProblems(fullMailbox(10), fullMailbox(0))).toMatchObject([
      {
        text: '320 messages per second are being dropped: a mailbox is full',
        advice: 'The largest mailbox belongs to mailer on node-3, with 100,000 messages.',
      },
      { text: 'The mailbox of mailer has a backlog of 100,000 messages' },
    ]);
  });

  test('a snapshot of a hundred nodes with three problems produces findings for only those problems', () => {
    expect(scenarioTexts(largeCluster)).toEqual([
      'node-100 is not responding',
      'The event loop of node-71 was blocked for 900 ms',
      '13 % of the messages to protocol-40 are failing',
    ]);
  });
});

describe('node findings', () => {
  test("a node that only one peer can't reach produces the advice to check that peer's network", () => {
    const { nodes = [] } = lostNode(0);
    const links = [{ nodeId: b, isUp: true, queuedBytes: 0, reconnects: 0 }];
    const snapshot = {
      ...lostNode(0),
      nodes: nodes.map((one) => (one.nodeId === c ? { ...one, links } : one)),
    };
    expect(findProblems(snapshot)[0]?.advice).toBe('node-3 can still reach it. Check the network of node-1.');
  });

  test('a node that is connected but not responding is reported as possibly blocked', () => {
    const { nodes = [] } = healthy(0);
    const missing = [{ nodeId: c, why: 'no answer within 2 seconds' }];
    expect(findProblems(cluster(0, nodes.slice(0, 2), { missing }))).toMatchObject([
      {
        text: 'node-3 is not responding',
        advice: 'The node is still connected, so its event loop may be blocked.',
      },
    ]);
  });

  test('a Raft voter that is no longer a cluster member is reported as not responding', () => {
    const nodes = [0, 2].map((index) => node(index, 0, nodeIds, { shards: [] }));
    expect(findingTexts(cluster(0, nodes))).toEqual(['node-2 is not responding']);
  });

  test('a node that is too old to be inspected produces only a note', () => {
    const missing = [
      { nodeId: b, kind: 'untold' as const, why: 'its version of @actor/cluster is too old to be inspected' },
    ];
    const nodes = [0, 2].map((index) => node(index, 0, nodeIds));
    expect(findProblems(cluster(0, nodes, { missing }))).toMatchObject([{ level: 'note' }]);
  });

  test('snapshots that contain only node ids produce no findings', () => {
    const bare = cluster(
      0,
      nodeIds.map((nodeId) => ({ nodeId })),
    );
    expect(findingTexts(bare, bare)).toEqual([]);
    expect(findingTexts({}, {})).toEqual([]);
  });

  test("nodes that don't see each other are reported as a split cluster only after two snapshots", () => {
    const split = withSecondNode({ members: [{ nodeId: b }] }, 10);
    expect(findingTexts(split, withSecondNode({}))).toEqual([]);
    expect(findingTexts(split, split)).toEqual(["The cluster is split: node-2 can't see node-1 and node-3"]);
  });

  test('a broken link is reported once, with both of its nodes', () => {
    const links = [{ nodeId: c, isUp: false, queuedBytes: 0, reconnects: 3 }];
    expect(findingTexts(withSecondNode({ links }))).toEqual(["node-2 and node-3 can't reach each other"]);
  });

  test('shards without an owner are reported only after two snapshots', () => {
    const shards = [{ kind: 'cart', owned: 40, leaving: 0, total: 300 }];
    expect(findingTexts(withSecondNode({ shards }, 10), withSecondNode({ shards }))).toEqual([
      '60 shards of cart have no owner: their entities are unavailable',
    ]);
    expect(findingTexts(withSecondNode({ shards }, 10), withSecondNode({}))).toEqual([]);
  });

  test('a node that is not ready is reported with its reason', () => {
    const health = { live: true, ready: false, reasons: ['its disk is full'] };
    expect(findProblems(withSecondNode({ health }))).toMatchObject([
      { level: 'warning', text: 'node-2 is not ready', advice: 'Its disk is full.' },
    ]);
  });

  test('a node that is leaving or has just started produces only a note', () => {
    const health = { live: true, ready: false, reasons: ['the node is leaving its cluster'] };
    const leaving = findProblems(withSecondNode({ status: 'leaving', health }));
    const young = findProblems(withSecondNode({ uptimeMs: 40_000 }));
    expect([...leaving, ...young]).toMatchObject([
      { level: 'note', text: 'node-2 is not ready' },
      { level: 'note', text: 'node-2 started 40 s ago' },
    ]);
  });

  test('a node that lags behind in Raft is reported with its lag', () => {
    const groups = [group(1, 0, nodeIds, { applied: 1_000 })];
    expect(findingTexts(withSecondNode({ groups }))).toEqual([
      'node-2 is 8,000 entries behind in Raft group cluster',
    ]);
  });
});

describe('stuck handlers', () => {
  const stuckRun = (actor: string) => ({ actor: `entity://${actor}`, message: 'go', forMs: 20_000 });
  const pendingAsk = (from: string, to: string) => ({
    from: `entity://${from}`,
    to: `entity://${to}`,
    message: 'go',
    forMs: 20_000,
  });

  test('in a chain of waiting handlers, only the handler that blocks the others is reported', () => {
    const longRuns = ['c/1', 'b/1', 'a/1'].map(stuckRun);
    const asks = [pendingAsk('a/1', 'b/1'), pendingAsk('b/1', 'c/1')];
    expect(findingTexts(withSecondNode({ longRuns, asks }))).toEqual([
      'A handler of c/1 has been running for 20 s, with 2 asks waiting',
    ]);
  });

  test("when handlers wait for an actor that doesn't reply, that actor is reported instead", () => {
    const longRuns = ['a/1', 'b/1'].map(stuckRun);
    const asks = [pendingAsk('a/1', 'c/1'), pendingAsk('b/1', 'c/1')];
    expect(findingTexts(withSecondNode({ longRuns, asks }))).toEqual([
      'c/1 has not replied for 20 s, with 2 asks waiting',
    ]);
  });

  test('a handler that has run for less than the ask timeout is not reported', () => {
    const longRuns = [{ ...stuckRun('a/1'), forMs: 3_000 }];
    const asks = [{ ...pendingAsk('b/1', 'a/1'), forMs: 3_000 }];
    expect(findingTexts(withSecondNode({ longRuns, asks }))).toEqual([]);
  });

  test('handlers that wait for each other are reported as one deadlock', () => {
    const longRuns = ['a/1', 'b/1'].map(stuckRun);
    const asks = [pendingAsk('a/1', 'b/1'), pendingAsk('b/1', 'a/1')];
    expect(findingTexts(withSecondNode({ longRuns, asks }))).toEqual([
      'a/1 and b/1 are deadlocked: they are waiting for each other',
    ]);
  });

  test('after the first three stuck handlers, the rest are summarized in one finding', () => {
    const longRuns = Array.from({ length: 50 }, (_, index) => stuckRun(`a/${index}`));
    expect(findingTexts(withSecondNode({ longRuns })).slice(3)).toEqual([
      '47 more actors are not responding',
    ]);
  });
});

describe('consecutive reports', () => {
  const lastReport = (...snapshots: readonly Snapshot[]): ClusterReport | undefined =>
    snapshots.reduce<ClusterReport | undefined>((last, next) => buildReport(next, last), undefined);

  test('the age of a finding grows while it persists, and resets once it is resolved', () => {
    expect(lastReport(partition(0), partition(6), partition(14))?.findings[0]).toMatchObject({
      seenMs: 14_000,
    });
    expect(lastReport(partition(0), healthy(6), partition(14))?.findings[0]).toMatchObject({ seenMs: 0 });
  });

  test('rates are computed from the snapshots of the last ten seconds', () => {
    expect(lastReport(...[0, 4, 8, 12, 16].map(healthy))?.earlier.map((one) => one.atMs)).toEqual(
      [8, 12].map((seconds) => healthy(seconds).atMs),
    );
  });

  test('the message counters of a restarted node do not show up as a spike in the message rate', () => {
    const restarted = withSecondNode(
      { uptimeMs: 1_000, deadLetters: [{ reason: 'mailbox-full', count: 900 }] },
      10,
    );
    expect(findingTexts(restarted, healthy(0))).toEqual(['node-2 started 1 s ago']);
  });
});

test('a high failure rate is reported with the latest entity, message and error across all nodes', () => {
  const failing = (seconds: number): Snapshot => {
    const { nodes = [], ...rest } = healthy(seconds);
    const protocolsAt = (index: number) => [
      {
        protocol: 'cart',
        actors: 1,
        waiting: 0,
        handled: 9 * seconds,
        failed: 9 * seconds,
        lastFailure: { actor: `entity://cart/${index}`, message: 'pay', error: 'TypeError', atMs: index % 2 },
      },
    ];
    return { ...rest, nodes: nodes.map((one, index) => ({ ...one, protocols: protocolsAt(index) })) };
  };
  expect(findProblems(failing(10), failing(0))).toMatchObject([
    {
      advice: 'Latest failure: cart/1 threw TypeError in "pay".',
      actors: ['entity://cart/1'],
      more: { href: '#/errors' },
    },
  ]);
});

test('a health warning is reported with the name of its node', () => {
  const health = { live: true, ready: true, reasons: [], warnings: ['locks.claims is 80 % used.'] };
  expect(findProblems(withSecondNode({ health }))).toMatchObject([
    { level: 'warning', text: 'node-2 has a health warning', advice: 'locks.claims is 80 % used.' },
  ]);
});

describe('outbox findings', () => {
  const withOutboxes = (...outboxes: NodeSnapshot['outbox'][]): Snapshot => ({
    ...cluster(
      0,
      nodeIds.map((_, index) => node(index, 0, nodeIds, { outbox: outboxes[index] })),
    ),
    atMs: 200_000,
  });
  const backlog = (store: string, count: number, oldestSentMs: number) => ({
    store,
    backlogs: [{ kind: 'account', count, oldestSentMs }],
    deadLetters: 0,
  });

  test('a backlog is summed over the nodes, and is reported once its oldest message has waited for a minute', () => {
    expect(findingTexts(withOutboxes([backlog('order', 900, 150_000)]))).toEqual([]);
    expect(findingTexts(withOutboxes([backlog('order', 2, 150_000)], [backlog('order', 3, 20_000)]))).toEqual(
      ['5 outbox messages for account are waiting, the oldest for 3 min'],
    );
  });

  test('an outbox queue that nodes report under two different store names is counted only once', () => {
    const dead = { deadLetters: 4, oldestDeadLetterId: 'x' };
    const snapshot = withOutboxes(
      [{ ...backlog('cart', 1, 20_000), ...dead }],
      [{ ...backlog('order', 1, 20_000), ...dead }],
    );
    expect(findingTexts(snapshot)).toEqual([
      '4 outbox messages in the store of cart failed and will not be retried',
      '1 outbox message for account is waiting, the oldest for 3 min',
    ]);
  });
});

test('a blocked event loop is only a note while the node is starting, and its cause is never stated as a fact', () => {
  const findingsAt = (uptimeMs: number) => findProblems(withSecondNode({ eventLoopDelayMs: 844, uptimeMs }));
  expect(findingsAt(10_000)[0]).toMatchObject({
    level: 'note',
    advice: 'The node has just started, which may be the cause.',
  });
  expect(findingsAt(3_600_000)).toMatchObject([
    { level: 'warning', advice: expect.stringMatching(/^Possible causes .*handler.*CPU/) },
  ]);
});

test('the summaries of two kinds of findings in one panel have different keys', () => {
  const summaryKeyOf = (kind: string) =>
    limitFindings(
      [1, 2, 3, 4, 5].map((id) => ({ key: `${kind}:${id}`, level: 'warning', panel: 'members', text: '' })),
      'node',
      'have a problem',
    ).at(-1)?.key;
  expect(summaryKeyOf('ready')).not.toBe(summaryKeyOf('blocked'));
});
