// The options of the heartbeat membership, their defaults and their check.

import { optionRules as rules, OptionTable, type SettledOptions } from '@actor/core/plugin';
import { refuse } from '../config/config-fault.ts';
import { heartbeatMaxMs } from '../config/config-rule.ts';
import type { HeartbeatSettings } from './heartbeat.ts';
import type { MessageLimits } from './messages.ts';

export interface HeartbeatOptions {
  /**
   * Time between two heartbeats to each member, in milliseconds, at most 60,000.
   * @defaultValue the cluster's `heartbeatIntervalMs`
   */
  readonly heartbeatIntervalMs?: number | undefined;
  /**
   * How long a suspect has to give a sign of life before it is dead, in milliseconds, when its connections are gone too.
   * @defaultValue three heartbeats, and at least 1000
   */
  readonly suspectTimeoutMs?: number | undefined;
  /**
   * How long a suspect has whose connections stand, in milliseconds: a process that stalls, or a host that went without a
   * word. Raise it where event loops block for many seconds.
   * @defaultValue 5000, or `suspectTimeoutMs` where that is more; less than that is refused
   */
  readonly stallTimeoutMs?: number | undefined;
  /**
   * φ from which a silence is suspicious: 8 is one wrong suspicion in 10⁸ heartbeats of a steady peer.
   * @defaultValue 8
   */
  readonly phiThreshold?: number | undefined;
  /**
   * Intervals of each peer that the detector remembers.
   * @defaultValue 100
   */
  readonly windowMax?: number | undefined;
  /**
   * Members known at once, and ended lives remembered. Further ones are not taken in.
   * @defaultValue 1000
   */
  readonly membersMax?: number | undefined;
  /**
   * Size of a member's encoded metadata.
   * @defaultValue 4096
   */
  readonly metadataMaxBytes?: number | undefined;
  /**
   * How long `leave` waits for the others' acknowledgements, in milliseconds.
   * @defaultValue 1000
   */
  readonly leaveTimeoutMs?: number | undefined;
}

/** The options, complete. */
export interface HeartbeatTiming extends HeartbeatSettings, MessageLimits {
  readonly leaveTimeoutMs: number;
}

type Unset = 'heartbeatIntervalMs' | 'suspectTimeoutMs' | 'stallTimeoutMs';

export const heartbeatOptions: OptionTable<HeartbeatOptions, Unset> = new OptionTable(
  {
    heartbeatIntervalMs: { rule: rules.whole(1, heartbeatMaxMs), change: 'node' },
    suspectTimeoutMs: { rule: rules.positive, change: 'node' },
    stallTimeoutMs: { rule: rules.positive, change: 'node' },
    phiThreshold: { rule: rules.positive, default: 8, change: 'node' },
    windowMax: { rule: rules.limit, default: 100, change: { restart: 'the detectors are made with it' } },
    membersMax: {
      rule: rules.limit,
      default: 1_000,
      change: { restart: 'the table of members is made with it' },
    },
    metadataMaxBytes: {
      rule: rules.limit,
      default: 4_096,
      change: { restart: 'it bounds what other nodes have sent already' },
    },
    leaveTimeoutMs: { rule: rules.positive, default: 1_000, change: 'node' },
  },
  {
    together: ({ suspectTimeoutMs: suspectMs = 0, stallTimeoutMs: stallMs = Infinity }) => ({
      stallTimeoutMs:
        stallMs < suspectMs && `must be at least suspectTimeoutMs, which is ${suspectMs}, not ${stallMs}`,
    }),
  },
);

export type SettledHeartbeatOptions = SettledOptions<HeartbeatOptions, Unset>;

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every fault of the options. */
export function checkHeartbeatOptions(options: HeartbeatOptions): SettledHeartbeatOptions {
  refuse(heartbeatOptions.issues(options));
  return heartbeatOptions.read(options);
}

/** Completes the options once the cluster's interval is known. */
export function heartbeatTiming(
  options: SettledHeartbeatOptions,
  heartbeatIntervalMs: number,
): HeartbeatTiming {
  const { heartbeatIntervalMs: intervalMs = heartbeatIntervalMs, ...settled } = options;
  const { suspectTimeoutMs = Math.max(intervalMs * 3, 1_000) } = settled;
  const { stallTimeoutMs = Math.max(suspectTimeoutMs, 5_000) } = settled;
  return { ...settled, intervalMs, suspectTimeoutMs, stallTimeoutMs };
}
