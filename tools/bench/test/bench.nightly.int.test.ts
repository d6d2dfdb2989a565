// Smoke tests of the benchmarks, as `pnpm bench --quick` runs them. They check that the benchmarks run, never
// how fast.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const here = fileURLToPath(new URL('..', import.meta.url));
/** Ends a benchmark that hangs. On slow cores that other files share, one has taken eight minutes. */
const timeoutMs = 900_000;

function run(command: string, ...args: readonly string[]): string {
  const { stderr, stdout, status } = spawnSync(command, args, {
    cwd: here,
    encoding: 'utf8',
    timeout: timeoutMs,
  });
  expect(status, stdout + stderr).toBe(0);
  return stdout;
}

/** Returns the rows of the first table, as cells keyed by column title. */
function rowsOf(printed: string): readonly Readonly<Record<string, string>>[] {
  const table = printed.split('\n\n').find((block) => block.includes('| ours ÷ floor (goal) |'));
  const [head = [], , ...rows] = (table ?? '')
    .trim()
    .split('\n')
    .map((line) => line.split('|').map((cell) => cell.trim()));
  return rows.map((row) => Object.fromEntries(row.map((cell, at) => [head[at], cell])));
}

const bench = (...args: readonly string[]): string => {
  const printed = run(process.execPath, 'dist/main.js', ...args, '--quick', '--rounds', '1');
  expect(printed).not.toContain('Failed rounds');
  return printed;
};

/**
 * By default, only a few workloads per section run. `BENCH=all` adds the rest, and the peers that are slow to
 * start.
 */
const isAll = process.env['BENCH'] === 'all';

type Run = readonly [section: string, workloads: string, figures: number, columns: readonly string[]];

const runs: readonly Run[] = [
  ['remote', 'askHundred', 2, ['ours', 'floor']],
  // Each Raft workload starts three nodes, so run only one.
  ['raft', 'writeHundred', 3, ['ours']],
  ['failover', 'follower', 2, ['ours, Raft']],
];
const moreRuns: readonly Run[] = [
  ['local', '', 11, ['ours', 'floor']],
  ['remote', '', 8, ['ours', 'floor']],
  ['raft', 'One', 6, ['ours']],
  ['raft', 'failover', 2, ['ours']],
];

test.each(isAll ? [...runs, ...moreRuns] : runs)(
  'the %s benchmark with the filter "%s" prints %i rows for the columns %j',
  (section, workloads, figures, columns) => {
    const chosen = columns.flatMap((name) => ['--column', name]);
    const rows = rowsOf(bench(section, '--only', workloads, ...chosen));
    expect(rows).toHaveLength(figures);
    for (const row of rows) for (const name of columns) expect(row[name]).toMatch(/\d/);
  },
  timeoutMs,
);

const hasEtcd = !run(process.execPath, '../servers/etcd.mjs').includes('"why"');

const hasPostgres = !run(process.execPath, '../servers/postgres.mjs').includes('"why"');

const comparisons: readonly (readonly [string, string, readonly string[]])[] = [
  ['local', 'pingPong', ['nact', 'comedy']],
  ...(isAll ? ([['remote', 'askHundred', ['comedy', 'moleculer']]] as const) : []),
  ...(isAll && hasEtcd ? ([['raft', 'writeHundred', ['etcd']]] as const) : []),
];

test.each(comparisons)(
  'the %s benchmark compares with its peers and reports whether the goal is met',
  (section, workload, peers) => {
    const [row = {}] = rowsOf(bench(section, '--only', workload));
    for (const name of ['ours', ...peers]) expect(row[name]).toMatch(/\d/);
    expect(row['met']).toMatch(/^(yes|no: )/);
  },
  timeoutMs,
);

/** Only `BENCH=all` looks for Redis, because the search may download it. */
const hasRedis = isAll && !run(process.execPath, '../servers/redis.mjs').includes('"why"');

const databaseRuns: readonly Run[] = [
  ['request', 'httpColdMany-1', 5, ['ours', 'floor']],
  ...(isAll ? [['request', 'socketWarmOne-3', 5, ['ours']] as const] : []),
  ...(isAll ? [['request', 'httpWarmMany-hints', 5, ['ours']] as const] : []),
  // The peers take 400 MB to download, so they are left out.
  ['request', 'peersKeyedHot', 4, ['ours']],
  ['request', 'peersLarge', 4, ['ours']],
  ['cost', 'keyed-postgres', 2, ['ours', 'floor']],
  ['cost', 'purchase-raft', 3, ['ours']],
  ['cost', 'purchase-postgres', 3, ['ours', 'floor', 'DBOS']],
  ['cost', 'crowd-postgres', 3, ['ours', 'DBOS']],
  ['cost', 'oneNode-postgres', 3, ['ours']],
  ['cost', 'processes-postgres-http', 3, ['ours']],
  ['cost', 'oneShow-http', 3, ['ours']],
  ['idle', '', 3, ['ours']],
  ['workflow', 'stepsOne', 4, ['ours', 'DBOS']],
  [
    'workflow',
    'jobsInBulk',
    6,
    ['ours', 'floor', ...(isAll ? ['pg-boss'] : []), ...(hasRedis ? ['BullMQ'] : [])],
  ],
];

test.skipIf(!hasPostgres).each(databaseRuns)(
  'the %s benchmark with the filter "%s" prints %i rows of rates and costs for the columns %j',
  (section, workloads, figures, columns) => {
    const chosen = columns.flatMap((name) => ['--column', name]);
    const rows = rowsOf(bench(section, '--only', workloads, ...chosen));
    expect(rows).toHaveLength(figures);
    // Only Linux reports the CPU time of other processes.
    const measured = rows.filter(
      (row) => process.platform === 'linux' || !Object.values(row).join().includes('CPU'),
    );
    for (const row of measured) for (const name of columns) expect(row[name]).toMatch(/[1-9]/);
  },
  timeoutMs,
);

test(
  'the balance benchmark reports the load per node after a fourth node joins',
  () => {
    const printed = run(process.execPath, 'dist/cli.js', 'balance', '--quick');
    expect(printed).toMatch(
      /\| four nodes, balanced by load +\|.*\| +\d+ \/ \d+ \/ \d+ \/ \d+ \| +\d\.\d\d \|/,
    );
  },
  timeoutMs,
);

test(
  'the growth benchmark prints one row per item, measured at three sizes',
  () => {
    const things = isAll ? ['entities', 'durable', 'states'] : ['entities'];
    const printed = run(process.execPath, 'dist/cli.js', 'growth', ...things, '--quick');
    const rows = printed.split('\n').filter((line) => line.includes(' / '));
    expect(rows).toHaveLength(things.length);
    for (const row of rows) expect(row).toMatch(/\| +\d+ \/ \d+ \/ [\d,]+( \| +[\d.,]+){5} \|/);
  },
  timeoutMs,
);

test.skipIf(!hasPostgres)(
  'the nodes benchmark counts the statements and frames of real and simulated nodes',
  () => {
    const printed = run(process.execPath, 'dist/cli.js', 'nodes', '2', '3-simulated', '--quick');
    expect(printed).toMatch(/\| keyed call: statements( +\| +[1-9][\d.]*){2} \|/);
    expect(printed).toMatch(/\| idle: frames per second( +\| +[1-9][\d.]*){2} \|/);
  },
  timeoutMs,
);

test.skipIf(!hasPostgres)(
  'the features benchmark prints the costs of each feature on both stores, with the widest gap first',
  () => {
    const printed = run(process.execPath, 'dist/cli.js', 'features', '--quick');
    const rows = printed.split('\n').filter((line) => /( +[\d.,]+; [\d.,]+ \|){5}$/.test(line));
    expect(rows).toHaveLength(26);
    const gaps = rows.map((row) => Math.max(...(row.split('|')[4] ?? '').split(';').map(Number)));
    expect(gaps).toEqual(gaps.toSorted((a, b) => b - a));
  },
  timeoutMs,
);

test.skipIf(!hasPostgres).each([
  ['wal', /\| a job with a random id( +\| +[1-9][\d,]*){4} \|/],
  ['space', /\| an ask with your key +\| +Raft on disk( +\| +[1-9][\d,]*){3} \|/],
  ['statements', /\| a start with 20 types +\| +[1-9][\d,]* \|/],
])(
  'the counts benchmark prints its table "%s"',
  (table, row) => {
    expect(run(process.execPath, 'dist/cli.js', 'counts', '--quick', '--only', table)).toMatch(row);
  },
  timeoutMs,
);

test(
  'no client message is lost or duplicated during a rolling restart',
  () => {
    const few = [
      '--clients',
      '20',
      '--rooms',
      '5',
      '--every-ms',
      '500',
      '--calm-ms',
      '500',
      '--drain-ms',
      '1000',
    ];
    expect(run(process.execPath, 'dist/cli.js', 'rolling', ...few)).toMatch(/Acknowledged: [1-9]/);
  },
  timeoutMs,
);
