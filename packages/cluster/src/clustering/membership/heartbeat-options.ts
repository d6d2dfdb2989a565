// Defines and validates the options of the heartbeat membership.

import { optionRules as rules, OptionTable, type SettledOptions } from '@actor/core/plugin';
import { throwIfInvalid } from '../../config/config-fault.ts';
import { heartbeatMaxMs } from '../../config/config-rule.ts';
import type { HeartbeatSettings } from './heartbeat-protocol.ts';
import type { MessageLimits } from './messages.ts';

/** The options of the heartbeat membership. */
export interface HeartbeatOptions {
  /**
   * The interval between heartbeats to each member, in milliseconds. The maximum is 60,000.
   * @defaultValue the cluster's `heartbeatIntervalMs`
   */
  readonly heartbeatIntervalMs?: number | undefined;
  /**
   * How long a disconnected suspect may stay silent before it is declared dead, in milliseconds.
   * @defaultValue three heartbeat intervals, and at least 1000
   */
  readonly suspectTimeoutMs?: number | undefined;
  /**
   * How long a suspect whose connections are still open may stay silent before it is declared dead, in
   * milliseconds. This covers a stalled process, or a machine that vanished without closing its connections.
   * Raise it if event loops can block for many seconds. It must be at least `suspectTimeoutMs`.
   * @defaultValue 5000, or `suspectTimeoutMs` if that is higher
   */
  readonly stallTimeoutMs?: number | undefined;
  /**
   * The failure detector's φ value at which a silent peer becomes a suspect. A value of 8 means one false
   * suspicion in 10⁸ heartbeats of a steady peer.
   * @defaultValue 8
   */
  readonly phiThreshold?: number | undefined;
  /**
   * The maximum number of members. Nodes beyond it are not admitted. It also limits how many dead or departed
   * members are remembered.
   * @defaultValue 1000
   */
  readonly membersMax?: number | undefined;
  /**
   * The maximum size of a member's encoded metadata, in bytes.
   * @defaultValue 4096
   */
  readonly metadataMaxBytes?: number | undefined;
}

/** The heartbeat options with all defaults applied. */
export type HeartbeatTiming = HeartbeatSettings & MessageLimits;

type OptionsWithoutDefault = 'heartbeatIntervalMs' | 'suspectTimeoutMs' | 'stallTimeoutMs';

export const heartbeatOptions: OptionTable<HeartbeatOptions, OptionsWithoutDefault> = new OptionTable(
  {
    heartbeatIntervalMs: { rule: rules.whole(1, heartbeatMaxMs), change: 'node' },
    suspectTimeoutMs: { rule: rules.positive, change: 'node' },
    stallTimeoutMs: { rule: rules.positive, change: 'node' },
    phiThreshold: { rule: rules.positive, default: 8, change: 'node' },
    membersMax: {
      rule: rules.limit,
      default: 1_000,
      change: { restart: 'it sets the size of the member table when that is created' },
    },
    metadataMaxBytes: {
      rule: rules.limit,
      default: 4_096,
      change: { restart: 'it limits metadata that other nodes have already sent' },
    },
  },
  {
    together: ({ suspectTimeoutMs: suspectMs = 0, stallTimeoutMs: stallMs = Infinity }) => ({
      stallTimeoutMs:
        stallMs < suspectMs && `must be at least suspectTimeoutMs, which is ${suspectMs}, not ${stallMs}`,
    }),
  },
);

export type ResolvedHeartbeatOptions = SettledOptions<HeartbeatOptions, OptionsWithoutDefault>;

/**
 * Validates the options and applies the fixed defaults.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, listing every invalid option.
 */
export function checkHeartbeatOptions(options: HeartbeatOptions): ResolvedHeartbeatOptions {
  throwIfInvalid(heartbeatOptions.issues(options));
  return heartbeatOptions.read(options);
}

/** Applies the defaults that depend on the cluster's heartbeat interval. */
export function heartbeatTiming(
  options: ResolvedHeartbeatOptions,
  heartbeatIntervalMs: number,
): HeartbeatTiming {
  const { heartbeatIntervalMs: intervalMs = heartbeatIntervalMs, ...rest } = options;
  const { suspectTimeoutMs = Math.max(intervalMs * 3, 1_000) } = rest;
  const { stallTimeoutMs = Math.max(suspectTimeoutMs, 5_000) } = rest;
  return { ...rest, intervalMs, suspectTimeoutMs, stallTimeoutMs };
}
