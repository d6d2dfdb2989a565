// Checks the option tables of a node and its plugins. tools/docs/test/options.test.ts checks the generated option pages.
import { expect, test } from 'vitest';
import { configOptions, remotingLimitOptions } from '../../packages/cluster/src/config/config-check.ts';
import { optionDefaultsFor } from '../../packages/cluster/src/config/config.ts';
import { entityOptions } from '../../packages/cluster/src/entity-engine/context/entity-options.ts';
import { heartbeatOptions } from '../../packages/cluster/src/clustering/membership/heartbeat-options.ts';
import type { OptionRow } from '../../packages/core/src/options/table.ts';
import { consulOptions } from '../../packages/discovery-consul/src/options.ts';
import { dnsOptions } from '../../packages/discovery-dns/src/options.ts';
import { etcdOptions } from '../../packages/discovery-etcd/src/options.ts';
import { staticOptions } from '../../packages/discovery-static/src/static.ts';
import { gossipOptions } from '../../packages/gossip/src/options.ts';
import { postgresOptions } from '../../packages/postgres/src/options.ts';
import { raftOptions } from '../../packages/raft/src/options.ts';
import { memoryOptions } from '../../packages/transport-memory/src/options.ts';
import { tcpOptions } from '../../packages/transport-tcp/src/options.ts';
import { read } from '../workspace.ts';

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

// These defaults are not in the option table, so the generator can't compare them with the doc comments.
test.each(['heartbeatIntervalMs', 'electionTimeoutMs', 'leaseMs'] as const)(
  'the documented defaults of %s match the presets',
  (name) => {
    const section = read('docs/options/cluster.md').split(`### \`${name}\``)[1] ?? '';
    const [, usual, fast] =
      /^- Default: ([\d,]+)(?:;|, or) (\d+) with the preset `fast`/m.exec(section) ?? [];
    expect(usual).toBe(optionDefaultsFor({})[name].toLocaleString('en-US'));
    expect(fast).toBe(String(optionDefaultsFor({ preset: 'fast' })[name]));
  },
);
