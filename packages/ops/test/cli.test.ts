import { describe, expect, test } from 'vitest';
import { diffReports } from '../src/cli/watch-events.ts';
import { formatStatus, formatStatusJson } from '../src/cli/status.ts';
import { raftNodesPanel, shardsPanel, shardRows } from '../src/cli/tables.ts';
import { plainOutputFormat, formatPanelLines } from '../src/cli/text.ts';
import { formatTopLines } from '../src/cli/top.ts';
import { buildReport, type ClusterReport } from '../src/page/report.ts';
import { numberColumn, textColumn } from '../src/page/panel.ts';
import type { Snapshot } from '../src/page/snapshot.ts';
import { parse } from './parsing.ts';
import {
  cluster,
  fullMailbox,
  healthy,
  largeCluster,
  lostNode,
  partition,
  type Scenario,
  stuckHandler,
} from './snapshots.ts';

describe('arguments', () => {
  test('command-line options override environment variables, which override the defaults', async () => {
    expect((await parse(['status'])).address).toMatchObject({
      url: new URL('http://127.0.0.1:9464'),
      token: undefined,
    });
    const env = { ACTOR_OPS_URL: 'https://ops.example/shop', ACTOR_OPS_TOKEN: 'theirs' };
    expect((await parse(['status'], env)).address).toMatchObject({
      url: new URL('https://ops.example/shop/'),
      token: 'theirs',
    });
    const { address } = await parse(['--url', 'node-3:9464', 'leave', 'node-3', '--token=mine'], env);
    expect(address).toMatchObject({ url: new URL('http://node-3:9464/'), token: 'mine' });
  });

  test('a negative number is an argument, and not an option', async () => {
    expect(await parse(['entities', 'call', 'wallet', 'ada', 'add', '-5'])).toMatchObject({ code: 0 });
  });

  test.each([
    [[], 'Usage: npx @actor/ops [options] [command]'],
    [['stauts'], "unknown command 'stauts'\n(Did you mean status?)"],
    [['status', '--jsn'], "unknown option '--jsn'\n(Did you mean --json?)"],
    [['status', 'node-1'], "too many arguments for 'status'"],
    [['leave'], 'Usage: npx @actor/ops leave [options] <node>'],
    [['entities', 'show', 'cart', ''], 'The argument "id" is empty.'],
    [['entities', 'call', 'cart', 'ada', 'add', '{a:', '1}'], 'Put the JSON in single quotes'],
    [['top', '--interval-ms', '10'], "'10' is invalid. It must be an integer of at least 500."],
    [['status', '--url', 'ftp://a'], '"ftp://a" is not a valid admin endpoint URL.'],
  ])('the arguments %j are a usage error', async (args, message) => {
    expect(await parse(args)).toEqual({ code: 2, stderr: expect.stringContaining(message) });
  });
});

describe('status', () => {
  test.each<[string, Scenario, number, string]>([
    ['a healthy cluster', healthy, 0, 'No problems found.'],
    [
      'runs that are not counted',
      (seconds) => ({ ...healthy(seconds), workflows: [{ kind: 'sale', runs: {} }] }),
      0,
      'Some checks have no result.',
    ],
    ['a lost node', lostNode, 1, '✖ node-2 was lost 14 seconds ago'],
    ['a partition', partition, 1, '✖ The cluster has no leader: writes are blocked'],
    [
      'a stuck handler',
      stuckHandler,
      1,
      '✖ A handler of cart/ada has been running for 48 s, with 3 asks waiting',
    ],
  ])(
    'status for %s prints the most severe finding first and returns the matching exit code',
    (_, scenario, code, first) => {
      const result = formatStatus(buildReport(scenario(0)), plainOutputFormat);
      expect(result.code).toBe(code);
      expect(result.text.split('\n')[2]).toBe(first);
      expect(formatStatusJson(buildReport(scenario(0))).code).toBe(code);
    },
  );

  test('status and top list the components of each node, even if a node reports none', () => {
    const parts = [
      { name: 'gateway', status: 'running', details: { sessions: 12, note: '\u001B[2J' } },
      { name: 'quiet', status: 'running', details: {} },
      { name: 'page', status: 'failed', details: {}, error: 'port taken' },
    ];
    const report = buildReport({ nodes: [{ nodeId: 'a', parts }, { nodeId: 'old' }] });
    const table = [
      'Components: 2 components open, 1 failed to start',
      '  COMPONENT  NODE  STATE    DETAILS',
      '▲ page       a     failed   port taken',
      '  gateway    a     running  sessions: 12, note: �[2J',
    ].join('\n');
    expect(formatStatus(report, plainOutputFormat).text).toContain(table);
    expect(formatTopLines(report, plainOutputFormat).join('\n')).toContain(table);
    expect(formatStatus(buildReport(healthy(0)), plainOutputFormat).text).not.toContain('Components');
  });

  test('status --json prints the snapshot with its findings', () => {
    expect(JSON.parse(formatStatusJson(buildReport(lostNode(0))).text)).toMatchObject({
      findings: [{ level: 'broken', text: 'node-2 was lost 14 seconds ago' }],
      clusterName: 'shop',
      by: 'node-1',
    });
  });
});

describe('text output', () => {
  const panel = {
    ...({ id: 'members', title: 'Members', summary: 'three' } as const),
    columns: [textColumn('Actor'), numberColumn('Waiting'), textColumn('Where')],
    rows: [{ level: 'broken', cells: ['a-long-name-'.repeat(4), '1,000,000', 'node-1'] } as const],
  };

  test('a table fits the terminal width: text is truncated, and a number is shown whole or not at all', () => {
    for (let columns = 20; columns < 80; columns += 1) {
      const lines = formatPanelLines(panel, { columns, hasColours: false });
      for (const line of lines) expect(line.length).toBeLessThanOrEqual(columns);
      expect(lines[2]).toMatch(/^✖ a-long-name-/);
      expect(lines[2]?.includes('1,000,000')).toBe(columns >= 29);
    }
    expect(formatPanelLines(panel, plainOutputFormat)[2]).toContain(
      `${'a-long-name-'.repeat(4)}  1,000,000  node-1`,
    );
  });

  test('control characters in an actor name are replaced in the output', () => {
    const rows = [{ cells: ['\u001B[2Jgone\n', '1', 'x'] }];
    expect(formatPanelLines({ ...panel, rows }, plainOutputFormat).at(-1)).toBe('  �[2Jgone�        1  x');
  });
});

/** Returns the report after polling the scenario for the given number of seconds. */
function reportAfter(scenario: Scenario, seconds: number): ClusterReport {
  let report = buildReport(scenario(0));
  for (let second = 2; second <= seconds; second += 2) report = buildReport(scenario(second), report);
  return report;
}

test.each([healthy, lostNode, partition, stuckHandler, fullMailbox, largeCluster])(
  'top fits the screen and always shows the members table',
  (scenario) => {
    for (const [columns, rows] of [
      [40, 12],
      [80, 24],
      [200, 60],
    ] as const) {
      const lines = formatTopLines(reportAfter(scenario, 10), { columns, hasColours: false }, rows);
      expect(lines.length).toBeLessThanOrEqual(rows);
      for (const line of lines) expect(line.length).toBeLessThanOrEqual(columns);
      expect(lines.join('\n')).toMatch(/^Members: /m);
    }
  },
);

describe('watch', () => {
  const texts = (now: Scenario, before?: Scenario): readonly string[] => {
    const last = before && buildReport(before(0));
    return diffReports(buildReport(now(2), last), last).map((one) => one.text);
  };

  test('watch reports each problem when it appears and when it is resolved', () => {
    expect(texts(healthy)).toEqual([]);
    expect(texts(healthy, healthy)).toEqual([]);
    expect(texts(lostNode, healthy)).toEqual([
      expect.stringMatching(/^node-2 was lost 16 seconds ago\. If one more .* "NODE_NAME=node-2 /),
    ]);
    expect(texts(lostNode, lostNode)).toEqual([]);
    expect(texts(healthy, lostNode)).toEqual(['node-2 is back']);
    expect(texts(healthy, partition)).toContain('Resolved: The cluster has no leader: writes are blocked');
  });

  test("watch doesn't call a problem resolved if the node that has reported it is missing", () => {
    const outbox = [{ store: 'cart', backlogs: [], deadLetters: 1 }];
    const withDeadLetter: Scenario = (seconds) => ({
      ...healthy(seconds),
      nodes: healthy(seconds).nodes?.map((one) => (one.nodeId === 'node-2' ? { ...one, outbox } : one)),
    });
    expect(texts(healthy, withDeadLetter)).toEqual([expect.stringMatching(/^Resolved: 1 outbox message/)]);
    expect(texts(lostNode, withDeadLetter).at(-1)).toMatch(/^Not reported by the responding nodes: 1 outbox/);
  });

  test('watch reports nodes that join or leave, and a new leader', () => {
    const [all, two] = [healthy(0), healthy(0)];
    const groups = [
      {
        ...(all.nodes?.[0]?.groups?.[0] ?? expect.fail()),
        leader: 'node-2',
        term: 8,
        voters: ['node-1', 'node-2'],
      },
    ];
    const left: Snapshot = {
      ...two,
      nodes: two.nodes?.slice(0, 2).map((node) => ({ ...node, groups, members: [] })),
    };
    const notesBetween = (now: Snapshot, before: Snapshot) => {
      const last = buildReport({ ...before, atMs: 1 });
      return diffReports(buildReport({ ...now, atMs: 2 }, last), last).flatMap(({ level, text: one }) =>
        level === 'note' ? one : [],
      );
    };
    expect(notesBetween(left, all)).toEqual([
      'node-3 left',
      'node-2 is now the leader of Raft group cluster (term 8)',
    ]);
    expect(notesBetween(all, left)).toContain('node-3 joined');
  });
});

test('the shards table counts unowned shards, and shows their owner as unknown while a node is missing', () => {
  const shardsOwning = (owned: number) => [{ kind: 'cart', owned, leaving: 1, total: 64 }];
  const { nodes = [] } = healthy(0);
  const snapshot = cluster(
    0,
    nodes.map((node, index) => ({ ...node, shards: shardsOwning(20 + index) })),
  );
  expect(shardRows(snapshot)[0]).toEqual({
    kind: 'cart',
    nodeId: undefined,
    owned: 1,
    leaving: 0,
    loaded: 0,
  });
  expect(shardRows(snapshot)[1]).toEqual({
    kind: 'cart',
    nodeId: 'node-1',
    owned: 20,
    leaving: 1,
    loaded: 1_204,
  });
  expect(shardsPanel(snapshot).summary).toBe('1 shard with no owner, 3 moving');
  const missing = [{ nodeId: 'node-4', why: 'no answer' }];
  expect(shardsPanel({ ...snapshot, missing }).summary).toBe('1 shard with an unknown owner, 3 moving');
});

test('the Raft table lists every node of each group, with unresponsive voters first', () => {
  const { rows } = raftNodesPanel(lostNode(0));
  expect(rows.map(({ cells }) => cells.slice(1, 3))).toEqual([
    ['node-2', 'not responding'],
    ['node-1', 'leader'],
    ['node-3', 'follower'],
  ]);
});
