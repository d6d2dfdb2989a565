// Tests that a config based on `defaultConfig()` behaves like one that omits the options.

import { actor, protocol } from '@actor/core';
import { memoryStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { describe, expect, test } from 'vitest';
import { toPlainConfig } from '../../src/config/default-config.ts';
import { type ClusterConfig, type ClusterDefaults, ClusterManager, defaultConfig } from '../../src/index.ts';
import { Settings } from '../../src/node/settings.ts';
import { World } from '../world.ts';

const transport = memory({ fabric: memoryFabric() });
const required = { clusterName: 'shop', nodeName: 'a', transport };
const consensus = Object.assign(raft({ storage: memoryStorage() }), { leaseMs: 10_000 });

const timeoutsOf = (config: ClusterDefaults): readonly number[] => [
  ...[config.heartbeatIntervalMs, config.electionTimeoutMs, config.leaseMs],
  ...[config.suspectTimeoutMs, config.stallTimeoutMs],
];
const effectiveConfig = (
  config: Parameters<typeof toPlainConfig>[0],
): ClusterDefaults & { clusterName: string } => new Settings(toPlainConfig(config)).config;

describe.each<[string, Partial<ClusterConfig>]>([
  ['no other option', {}],
  ['a slow heartbeat', { heartbeatIntervalMs: 2_000 }],
  ['a long suspect timeout', { suspectTimeoutMs: 9_000 }],
  ['the fast preset', { preset: 'fast' }],
  ['a consensus that suggests a lease', { consensus }],
  ['an explicit lease that equals the default', { consensus, leaseMs: 2_000 }],
])('defaultConfig() combined with %s', (_, options) => {
  const expected = timeoutsOf(effectiveConfig({ ...required, ...options }));

  test('spreading defaultConfig() into a config does not change any of its timeouts', () => {
    expect(timeoutsOf(effectiveConfig({ ...defaultConfig(), ...required, ...options }))).toEqual(expected);
    expect(timeoutsOf(effectiveConfig({ ...required, ...options, ...defaultConfig() }))).toEqual(expected);
  });

  test('a config built with Object.assign exposes the same timeouts as a plain config', () => {
    const config = Object.assign(defaultConfig(), required, options);
    expect(timeoutsOf(config)).toEqual(expected);
    expect(timeoutsOf(effectiveConfig(config))).toEqual(expected);
    expect(timeoutsOf(effectiveConfig({ ...config }))).toEqual(expected);
  });
});

test('a spread keeps the preset that was passed to defaultConfig', () => {
  const expected = timeoutsOf(effectiveConfig({ ...required, preset: 'fast' }));
  expect(timeoutsOf(effectiveConfig({ ...defaultConfig('fast'), ...required }))).toEqual(expected);
});

test('the cluster is named "default" unless the application names it', () => {
  expect(effectiveConfig({ ...defaultConfig(), nodeName: 'a', transport }).clusterName).toBe('default');
  expect(
    effectiveConfig({ clusterName: 'shop', nodeName: 'a', transport, ...defaultConfig() }).clusterName,
  ).toBe('shop');
});

test('a config without nodeName and transport is rejected with an error that names both options', () => {
  expect(() => new ClusterManager(defaultConfig())).toThrow(/^nodeName .*; transport /);
});

test('spreading defaultConfig() into a config does not restrict which options compile', async () => {
  const options = {
    nodeName: 'a',
    transport,
    consensus: raft({ storage: memoryStorage() }),
    logLevel: 'silent',
  } as const;
  const node = new ClusterManager({
    ...defaultConfig(),
    ...options,
    joinAddresses: ['a:1'],
    remoting: { windowMaxFrames: 7 },
  });
  const entity = actor(protocol('entity', {}), { on: {} });
  expect(node.entities(entity, { exclusive: true }).get('1').address).toBe('entity://entity/1');
  const nodes: readonly ClusterManager[] = [
    node,
    new ClusterManager(Object.assign(defaultConfig(), options)),
  ];
  for (const one of nodes) await one.stop();
});

test('mutating a default config does not affect later calls of defaultConfig()', () => {
  const config = defaultConfig();
  config.remoting.windowMaxFrames = 7;
  config.joinAddresses = ['localhost:1'];
  expect(config.joinAddresses).toEqual([{ host: 'localhost', port: 1 }]);
  expect(defaultConfig()).toMatchObject({ remoting: { windowMaxFrames: 1_024 }, joinAddresses: [] });
  expect(() => (config.joinAddresses = ['localhost'])).toThrow(
    'joinAddresses[0] "localhost" is not a valid address',
  );
});

test('heartbeatIntervalMs can be raised on a running node without conflicting with the timeouts from defaultConfig()', async () => {
  const world = new World();
  const node = new ClusterManager(Object.assign(defaultConfig(), world.config('a', { joinAddresses: [] })));
  await world.simulation.settle(node.start());
  expect(() => node.reconfigure({ heartbeatIntervalMs: 2_000 })).not.toThrow();
  await world.simulation.settle(node.stop());
});
