// Defines and validates the options of the heartbeat membership.

import { optionRules as rules, OptionTable, type SettledOptions, type Timing } from '@actor/core/plugin';
import { throwIfInvalid } from '../../config/config-fault.ts';
import type { HeartbeatSettings } from './heartbeat-protocol.ts';
import type { MessageLimits } from './messages.ts';

/** The options of the heartbeat membership. */
export interface HeartbeatOptions {
  /**
   * How long a disconnected suspect may stay silent before it is declared dead, in milliseconds.
   * @defaultValue three heartbeat intervals, and at least 1000
   */
  readonly suspectTimeoutMs?: number | undefined;
  /**
   * How long a suspect whose connections are still open may stay silent before it is declared dead, in
   * milliseconds. This covers a stalled process, or a machine that vanished without closing its connections.
   * Raise it if event loops can block for many seconds. It must be at least `suspectTimeoutMs`.
   * @defaultValue the host's `timing.stallTimeoutMs`, or `suspectTimeoutMs` if that is higher
   */
  readonly stallTimeoutMs?: number | undefined;
}

/** `membersMax` also limits how many dead or departed members are remembered. */
const limits: MessageLimits = { membersMax: 1_000, metadataMaxBytes: 4_096 };

/** The heartbeat options with all defaults applied. */
export type HeartbeatTiming = HeartbeatSettings & MessageLimits;

type OptionsWithoutDefault = 'suspectTimeoutMs' | 'stallTimeoutMs';

export const heartbeatOptions: OptionTable<HeartbeatOptions, OptionsWithoutDefault> = new OptionTable(
  {
    suspectTimeoutMs: { rule: rules.positive, change: 'node' },
    stallTimeoutMs: { rule: rules.positive, change: 'node' },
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

/** Applies the defaults that depend on the cluster's timing. */
export function heartbeatTiming(options: ResolvedHeartbeatOptions, timing: Timing): HeartbeatTiming {
  const intervalMs = timing.heartbeatIntervalMs;
  const { suspectTimeoutMs = Math.max(intervalMs * 3, 1_000) } = options;
  const { stallTimeoutMs = Math.max(suspectTimeoutMs, timing.stallTimeoutMs) } = options;
  return { ...limits, intervalMs, suspectTimeoutMs, stallTimeoutMs };
}
