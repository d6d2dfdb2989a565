// Defines the rule and default of every config option, and validates a config against them.

import { formatAddress, type NodeAddress, type Overrides, parseAddress } from '@actor/core';
import { noMetrics, optionRules as rules, OptionTable } from '@actor/core/plugin';
import { throwIfInvalid } from './config-fault.ts';
import {
  addressRule,
  appVersionRule,
  factoryRule,
  heartbeatMaxMs,
  hostRule,
  interceptorRule,
  metadataRule,
  nameRule,
  consensusFactoryRule,
  serializerRule,
  transportFactoryRule,
} from './config-rule.ts';
import type { ClusterConfig, ClusterDefaults, Preset } from './cluster-config.ts';
import { findConflicts } from './option-conflicts.ts';
import { defaultRemotingLimits, type RemotingLimits } from '../codec/limits.ts';

const restartForCodeChange = { restart: 'it is part of the application code' };
const mustMatchOnAllNodes = {
  never:
    'nodes with different values reject each other, so stop all nodes and restart them with the same value',
};
const restartForSessionLimit = { restart: 'existing sessions with other nodes depend on it' };

const limits = defaultRemotingLimits;
const sizeRule = rules.whole(1, Infinity);

export const remotingLimitOptions: OptionTable<Overrides<RemotingLimits>> = new OptionTable(
  {
    windowMaxBytes: { rule: sizeRule, default: limits.windowMaxBytes, change: 'node' },
    windowMaxFrames: { rule: sizeRule, default: limits.windowMaxFrames, change: 'node' },
    reorderMaxFrames: { rule: sizeRule, default: limits.reorderMaxFrames, change: 'node' },
    batchMaxBytes: { rule: sizeRule, default: limits.batchMaxBytes, change: restartForSessionLimit },
    frameMaxBytes: { rule: sizeRule, default: limits.frameMaxBytes, change: restartForSessionLimit },
    ackDelayMs: { rule: rules.positive, default: limits.ackDelayMs, change: 'node' },
    retransmitMinMs: { rule: rules.positive, default: limits.retransmitMinMs, change: 'node' },
    retransmitMaxMs: { rule: rules.positive, default: limits.retransmitMaxMs, change: 'node' },
    // Request ids are encoded in two bytes.
    requestsMax: {
      rule: rules.whole(1, 65_536),
      default: limits.requestsMax,
      change: restartForSessionLimit,
    },
    depthMax: { rule: sizeRule, default: limits.depthMax, change: restartForSessionLimit },
    elementsMax: { rule: sizeRule, default: limits.elementsMax, change: restartForSessionLimit },
  },
  { under: 'remoting' },
);

/** The rule for durations. The minimum is one millisecond, because a shorter timer would starve the event loop. */
const durationRule = rules.duration(1);

const probeTimeoutRule = rules.that(
  (value) => typeof value === 'number' && value >= 100,
  'a number of at least 100 milliseconds, or Infinity',
);

const entitiesMaxBytesRule = rules.that(
  (value) => value === Infinity || (Number.isSafeInteger(value) && (value as number) > 0),
  'a positive integer, or Infinity',
);

const rebalanceMinLoadRule = rules.that(
  (value) => value === Infinity || (typeof value === 'number' && value > 0 && value < 1),
  'a number between 0 and 1, or Infinity',
);

/** The options without a fixed default. Their defaults depend on the preset or on other options, or are created for each node. */
type OptionsWithoutFixedDefault =
  | ('nodeId' | 'discovery' | 'gossip' | 'consensus' | 'bootstrapExpect' | 'entitiesMaxBytes')
  | ('electionTimeoutMs' | 'leaseMs' | 'heartbeatIntervalMs' | 'suspectTimeoutMs' | 'stallTimeoutMs')
  | ('serializer' | 'runtime' | 'files' | 'logger' | 'logLevel');

export const configOptions: OptionTable<ClusterConfig, OptionsWithoutFixedDefault> = new OptionTable(
  {
    clusterName: {
      rule: nameRule,
      required: true,
      change: { never: 'a different name identifies a different cluster' },
    },
    nodeName: {
      rule: nameRule,
      required: true,
      change: { restart: 'it is part of the addresses of local actors' },
    },
    nodeId: { rule: nameRule, change: { restart: 'other nodes use it to identify this node' } },
    host: {
      rule: hostRule,
      default: '127.0.0.1',
      change: { restart: 'other nodes connect to this address' },
    },
    port: {
      rule: rules.whole(0, 65_535),
      default: 0,
      change: { restart: 'other nodes connect to this address' },
    },
    transport: { rule: transportFactoryRule, required: true, change: 'node' },
    discovery: { rule: factoryRule, change: 'node' },
    gossip: { rule: factoryRule, change: 'node' },
    enableGossip: { rule: rules.flag, default: true, change: mustMatchOnAllNodes },
    consensus: { rule: consensusFactoryRule, change: 'node' },
    enableConsensus: { rule: rules.flag, default: true, change: mustMatchOnAllNodes },
    electionTimeoutMs: { rule: durationRule, change: 'cluster' },
    leaderTimeoutMs: { rule: durationRule, default: 5_000, change: 'node' },
    bootstrapExpect: {
      rule: rules.whole(1, 1_000),
      change: { restart: 'it is only used to bootstrap the cluster' },
    },
    leaseMs: { rule: durationRule, change: 'cluster' },
    rebalanceMinLoad: {
      rule: rebalanceMinLoadRule,
      default: 0.25,
      change: { restart: 'running load measurements depend on it' },
    },
    rebalanceIntervalMs: {
      rule: rules.duration(100),
      default: 5_000,
      change: { restart: 'running load measurements depend on it' },
    },
    entitiesMaxBytes: { rule: entitiesMaxBytesRule, change: { restart: 'it follows the limit of the heap' } },
    joinAddresses: {
      rule: rules.listOf(addressRule),
      default: [],
      change: { restart: 'it lists the initial nodes; call join() to add more' },
    },
    discoveryIntervalMs: { rule: durationRule, default: 5_000, change: 'node' },
    heartbeatIntervalMs: { rule: rules.whole(1, heartbeatMaxMs), change: 'node' },
    suspectTimeoutMs: { rule: durationRule, change: 'node' },
    stallTimeoutMs: { rule: durationRule, change: 'node' },
    probeTimeoutMs: { rule: probeTimeoutRule, default: 500, change: 'node' },
    maxRetries: { rule: rules.whole(0, 1_000_000), default: 10, change: 'node' },
    retryDelayMs: { rule: durationRule, default: 200, change: 'node' },
    maintenance: {
      rule: rules.flag,
      default: false,
      change: { restart: 'entities must not have run in the same process' },
    },
    askTimeoutMs: { rule: durationRule, default: 5_000, change: 'node' },
    metadata: { rule: metadataRule, default: {}, change: 'node' },
    startPaused: { rule: rules.flag, default: false, change: { restart: 'call resume() to end a pause' } },
    appVersion: {
      rule: appVersionRule,
      default: '',
      change: { restart: 'it identifies the running application' },
    },
    preset: {
      rule: rules.oneOf('default', 'fast'),
      default: 'default',
      change: { restart: 'it only sets the defaults of other options, which you can change directly' },
    },
    remoting: { rule: remotingLimitOptions.rule, default: defaultRemotingLimits, change: 'node' },
    serializer: {
      rule: serializerRule,
      change: { never: 'nodes with different serializers reject each other’s messages' },
    },
    interceptors: { rule: rules.listOf(interceptorRule), default: [], change: restartForCodeChange },
    runtime: { rule: rules.runtime, change: restartForCodeChange },
    files: { rule: rules.files, change: restartForCodeChange },
    logger: { rule: rules.logger, change: restartForCodeChange },
    logLevel: { rule: rules.oneOf('trace', 'debug', 'info', 'warn', 'error', 'silent'), change: 'node' },
    metrics: { rule: rules.metrics, default: noMetrics, change: restartForCodeChange },
  },
  { called: 'config' },
);

const { rows } = configOptions;

const presetOption = new OptionTable<Pick<ClusterConfig, 'preset'>>({ preset: rows.preset });

/**
 * Validates each option, and the constraints between options.
 * @param defaultsOf - returns the values of the options that the config omits
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID with all validation errors.
 */
export function checkConfig(
  config: ClusterConfig,
  defaultsOf: (config: ClusterConfig) => ClusterDefaults,
): void {
  // `configOptions.issues()` treats `undefined` as an empty config. Pass `null` instead, so that a missing
  // config is reported as an error.
  const faults = configOptions.issues(config ?? null);
  if (Object(config) !== config) throwIfInvalid(faults);
  throwIfInvalid([...faults, ...findConflicts(config, defaultsOf(config), faults)]);
}

/** Validates the name of a preset. @throws {@link ActorError} ACTOR_CONFIG_INVALID if the preset is unknown. */
export function checkPreset(preset: Preset): void {
  throwIfInvalid(presetOption.issues({ preset }));
}

/**
 * Validates and parses a list of addresses.
 * @param path - the name of the list in error messages
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID with an error for each invalid entry.
 */
export function toAddresses(
  addresses: readonly (string | NodeAddress)[],
  path = 'addresses',
): readonly NodeAddress[] {
  const table = new OptionTable<Readonly<Record<string, readonly unknown[]>>>({
    [path]: { rule: rows.joinAddresses.rule, required: true },
  });
  throwIfInvalid(table.issues({ [path]: addresses }));
  return addresses.map((entry) => parseAddress(typeof entry === 'string' ? entry : formatAddress(entry)));
}
