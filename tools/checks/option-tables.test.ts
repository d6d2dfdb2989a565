// Checks that the option tables in the docs have the same names and defaults as the option tables in the
// code.
import { describe, expect, test } from 'vitest';
import { configOptions, remotingLimitOptions } from '../../packages/cluster/src/config/config-check.ts';
import { optionDefaultsFor } from '../../packages/cluster/src/config/config.ts';
import { entityOptions } from '../../packages/cluster/src/entities/entity-options.ts';
import { heartbeatOptions } from '../../packages/cluster/src/membership/heartbeat-options.ts';
import { clusterChangeOptions } from '../../packages/cluster/src/node/cluster-change.ts';
import { lockOptions } from '../../packages/cluster/src/ownership/lock.ts';
import { indexOptions } from '../../packages/cluster/src/queries/index-definition.ts';
import { findOptions } from '../../packages/cluster/src/queries/plan.ts';
import { replicatedStateOptions } from '../../packages/cluster/src/replicated-store/replicated-state.ts';
import { actorOptions, spawnOptions } from '../../packages/core/src/contract/define-actor.ts';
import {
  askOptions,
  everyOptions,
  refOptions,
  reliableOptions,
  streamOptions,
} from '../../packages/core/src/contract/call-options.ts';
import { restartOptions } from '../../packages/core/src/contract/supervision.ts';
import { feedOptions } from '../../packages/core/src/feed.ts';
import type { OptionRow } from '../../packages/core/src/options/table.ts';
import {
  pluginStopOptions,
  proposeOptions,
  readOptions,
  startOptions,
} from '../../packages/core/src/plugin/call-options.ts';
import { stateStoreOptions } from '../../packages/core/src/storage/state-limits.ts';
import { stopOptions, systemOptions } from '../../packages/core/src/system/system.ts';
import { poolOptions } from '../../packages/core/src/threads/pool.ts';
import { consulOptions } from '../../packages/discovery-consul/src/options.ts';
import { dnsOptions } from '../../packages/discovery-dns/src/options.ts';
import { etcdOptions } from '../../packages/discovery-etcd/src/options.ts';
import { staticOptions } from '../../packages/discovery-static/src/static.ts';
import { gossipOptions } from '../../packages/gossip/src/options.ts';
import { restoreOptions } from '../../packages/raft/src/backup/restore.ts';
import { adminOptions } from '../../packages/ops/src/admin.ts';
import { prometheusOptions } from '../../packages/ops/src/prometheus.ts';
import { stopOnSignalOptions } from '../../packages/ops/src/stop-on-signal.ts';
import { gatewayOptions } from '../../packages/gateway/src/options.ts';
import { presenceOptions } from '../../packages/gateway/src/presence/presence-entity.ts';
import { tracingOptions } from '../../packages/otel/src/tracing.ts';
import { onceOptions } from '../../packages/postgres/src/once.ts';
import { postgresOptions } from '../../packages/postgres/src/options.ts';
import { coreOptions } from '../../packages/raft/src/core/settings.ts';
import { raftOptions } from '../../packages/raft/src/options.ts';
import { fileStorageOptions } from '../../packages/raft/src/storage/wal/wal.ts';
import { lmdbReplicaOptions } from '../../packages/storage-lmdb/src/lmdb-replica.ts';
import { lmdbStateOptions } from '../../packages/storage-lmdb/src/lmdb-state.ts';
import { lmdbStorageOptions } from '../../packages/storage-lmdb/src/lmdb.ts';
import { fakePostgresOptions } from '../../packages/testkit/src/fake-postgres.ts';
import { simulateOptions } from '../../packages/testkit/src/simulate.ts';
import { testCrashesOptions } from '../../packages/testkit/src/test-crashes.ts';
import { memoryOptions } from '../../packages/transport-memory/src/options.ts';
import { tcpOptions } from '../../packages/transport-tcp/src/options.ts';
import { startAllOptions } from '../../packages/workflow/src/batches/start-all.ts';
import { fitsOptions } from '../../packages/workflow/src/fits.ts';
import {
  callOptions,
  childOptions,
  limitOptions as stepLimitOptions,
  retryOptions,
  stepOptions,
} from '../../packages/workflow/src/history/step-options.ts';
import * as runCalls from '../../packages/workflow/src/run-handle.ts';
import { testOptions } from '../../packages/workflow/src/testkit/test-workflow.ts';
import { workflowOptions } from '../../packages/workflow/src/workflow.ts';
import { workflowsOptions } from '../../packages/workflow/src/workflows.ts';
import { read, listFiles } from '../workspace.ts';

type Rows = Readonly<Record<string, OptionRow>>;

const readme = (name: string): string => `packages/${name}/README.md`;
const page = (name: string): string => `docs/${name}.md`;
const without = ({ rows }: { rows: Rows }, ...names: string[]): { rows: Rows } => ({
  rows: Object.fromEntries(Object.entries(rows).filter(([name]) => !names.includes(name))),
});

const clusterDefaults = new Map<string, unknown>(Object.entries(optionDefaultsFor({})));
const cluster = Object.entries<OptionRow>(configOptions.rows).map(
  ([name, row]) => [name, { default: clusterDefaults.get(name), ...row }] as const,
);

/** For each option table in the code, the pages that document it and its value in their "of" column. */
const documented: readonly (readonly [pages: string[], table: { rows: Rows }, of?: string])[] = [
  [[readme('core')], systemOptions, 'system'],
  // These options are the actor's own code, which the guides explain.
  [
    [readme('core')],
    without(actorOptions, 'module', 'state', 'apply', 'migrate', 'on', 'onStart', 'onStop', 'onTerminated'),
    'actor',
  ],
  [[readme('core')], spawnOptions, 'spawn'],
  [[readme('core')], restartOptions, 'restart'],
  [[page('reference/call-options')], everyOptions, 'ctx.every'],
  [[page('reference/call-options')], askOptions, 'ask'],
  [[page('reference/call-options')], streamOptions, 'stream'],
  [[page('reference/call-options')], reliableOptions, 'reliable'],
  [[readme('core')], poolOptions, 'pool'],
  [[page('reference/call-options')], feedOptions, 'feeds'],
  [[page('reference/call-options')], stopOptions, 'stop'],
  [[page('reference/call-options')], refOptions, 'ref'],
  [[page('reference/call-options')], proposeOptions, 'propose'],
  [[page('reference/call-options')], readOptions, 'read'],
  [[page('reference/call-options')], startOptions, 'start'],
  [[page('reference/call-options')], pluginStopOptions, 'stop'],
  [[readme('cluster'), page('internals/membership')], { rows: Object.fromEntries(cluster) }],
  [[page('reference/entities')], entityOptions],
  [[page('reference/queries')], { rows: { ...indexOptions.rows, ...findOptions.rows } }],
  [[page('operations/settings')], clusterChangeOptions],
  [[page('guides/locks')], lockOptions],
  [[page('operations/stores')], stateStoreOptions, 'memory'],
  [[page('operations/stores')], replicatedStateOptions, 'replicated'],
  [[page('operations/stores')], lmdbStateOptions, 'lmdb'],
  [[page('operations/replicas-on-disk')], lmdbReplicaOptions],
  [[page('operations/backups')], restoreOptions],
  [[page('internals/raft-log')], fileStorageOptions],
  [[readme('discovery-consul')], consulOptions],
  [[readme('discovery-dns')], dnsOptions],
  [[readme('discovery-etcd')], etcdOptions],
  [[readme('discovery-static')], staticOptions],
  [[readme('gateway')], gatewayOptions],
  [[page('guides/presence')], presenceOptions],
  [[readme('gossip')], gossipOptions],
  [[readme('ops')], adminOptions, 'admin'],
  [[readme('ops')], stopOnSignalOptions, 'stopOnSignal'],
  [[readme('ops')], prometheusOptions, 'prometheus'],
  [[readme('otel')], tracingOptions],
  [[readme('postgres')], postgresOptions],
  [[page('operations/postgresql')], onceOptions, 'once'],
  [[readme('raft')], raftOptions],
  // The text above the table documents these options.
  [
    [page('internals/raft-core')],
    without(coreOptions, 'id', 'random', 'snapshot', 'entries', 'hardState', 'applied', 'damagedThrough'),
  ],
  [[readme('storage-lmdb')], lmdbStorageOptions],
  [
    [readme('testkit')],
    { rows: { ...simulateOptions.rows, ...fakePostgresOptions.rows, ...testCrashesOptions.rows } },
  ],
  [[readme('workflow')], workflowsOptions],
  ...Object.entries({
    workflow: workflowOptions,
    fits: fitsOptions,
    test: testOptions,
    call: callOptions,
    step: stepOptions,
    retry: retryOptions,
    limit: stepLimitOptions,
    child: childOptions,
    wait: runCalls.waitOptions,
    start: runCalls.startOptions,
    send: runCalls.sendOptions,
    cancel: runCalls.cancelOptions,
    startAll: startAllOptions,
  }).map(([of, table]): [string[], typeof table, string] => [[page('reference/workflows')], table, of]),
  [[readme('transport-memory')], memoryOptions],
  // These security options have a separate table.
  [[readme('transport-tcp')], without(tcpOptions, 'secret', 'tls', 'insecure')],
];

/** The options whose defaults are derived from other options, by page. */
const derived: Readonly<Record<string, readonly string[]>> = {
  [readme('core')]: ['backoffMaxMs'],
  [readme('gossip')]: ['membersMax'],
  [readme('testkit')]: ['durationMs'],
  [page('guides/locks')]: ['timeoutMs'],
  [page('internals/membership')]: ['suspectTimeoutMs', 'stallTimeoutMs'],
};

interface DocumentedOption {
  readonly path: string;
  readonly name: string;
  readonly of: readonly string[];
  readonly default: string;
  readonly changes: string;
}

/**
 * Returns the options in every table of the page that has "option" and "default" columns. A row may list
 * several options, with their defaults in the same order.
 */
function optionsOnPage(path: string): readonly DocumentedOption[] {
  return (read(path).match(/^\| option .*\| default .*\n(\|.*\n)+/gm) ?? []).flatMap((table) => {
    const [head = [], , ...lines] = table
      .trim()
      .split('\n')
      .map((line) => line.split('|').map((cell) => cell.trim()));
    return lines.flatMap((cells) => {
      const cell = (column: string): string => cells[head.indexOf(column)]?.replaceAll('`', '') ?? '';
      // `auth.username` documents `auth`, and `…password` continues the same option.
      const names = cell('option')
        .split(', ')
        .flatMap((name) => /^\w+/.exec(name) ?? []);
      const defaults = names.length > 1 ? cell('default').split(', ') : [cell('default')];
      return names.map((name, at) => ({
        path,
        name,
        of: cell('of').split(', '),
        default: defaults[at] ?? cell('default'),
        changes: cell('changes').split(', ')[at] ?? cell('changes'),
      }));
    });
  });
}

/** Parses the value at the start of a cell, or returns the cell's text. */
function parseCell(cell: string): unknown {
  const [, digits, unit] = /^([\d,]+(?:\.\d+)?)( MiB)?(?:$|; )/.exec(cell) ?? [];
  if (digits !== undefined) return Number(digits.replaceAll(',', '')) * (unit === undefined ? 1 : 2 ** 20);
  return cell === 'true' || cell === 'false' ? cell === 'true' : cell.replace(/^'(.*)'$/, '$1');
}

const belongsTo = (listed: DocumentedOption, of: string | undefined): boolean =>
  of === undefined || listed.of.includes(of) || listed.of.includes('all');

describe.each(
  documented.map(([pages, { rows }, of]) => ({ title: `${pages[0]} ${of ?? ''}`, pages, rows, of })),
)('$title', ({ pages, rows, of }) => {
  const listed = pages.flatMap(optionsOnPage).filter((one) => belongsTo(one, of));

  test('the docs list exactly the options that the code defines', () => {
    expect([...new Set(listed.map(({ name }) => name))].sort()).toEqual(Object.keys(rows).sort());
  });

  test('the documented defaults match the code', () => {
    const wrong = listed.filter(({ path, name, default: cell }) => {
      const { required = false, default: value } = rows[name] ?? {};
      if (derived[path]?.includes(name)) return false;
      if (required || cell === 'required') return !required || cell !== 'required';
      const isInWords = value === undefined || typeof value === 'object';
      return isInWords ? typeof parseCell(cell) !== 'string' : parseCell(cell) !== value;
    });
    expect(wrong).toEqual([]);
  });

  test('the documented way to change each option matches the code', () => {
    const wordOf = ({ change = '' }: { readonly change?: object | string | undefined }): string | undefined =>
      typeof change === 'string' ? change : Object.keys(change)[0];
    expect(listed.filter(({ name, changes }) => changes !== wordOf(rows[name] ?? {}))).toEqual([]);
  });
});

test('every node and plugin option declares how it can be changed', () => {
  const ofNode = [configOptions, remotingLimitOptions, entityOptions, heartbeatOptions];
  const ofPlugins = [
    tcpOptions,
    memoryOptions,
    raftOptions,
    gossipOptions,
    postgresOptions,
    consulOptions,
    dnsOptions,
    etcdOptions,
    staticOptions,
  ];
  const rows = [...ofNode, ...ofPlugins].flatMap((table) => Object.entries<OptionRow>(table.rows));
  expect(rows.filter(([, { change }]) => change === undefined)).toEqual([]);
});

test('every option table in the docs is covered by this test', () => {
  const pages = listFiles().filter((path) => path.endsWith('.md'));
  const uncovered = pages.flatMap((path) =>
    optionsOnPage(path)
      .filter((listed) => !documented.some(([some, , of]) => some.includes(path) && belongsTo(listed, of)))
      .map(({ name }) => `${path} ${name}`),
  );
  expect(uncovered).toEqual([]);
});
