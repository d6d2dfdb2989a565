// The option tables for calls that all plugins share. Applications often pass their own option objects
// through, so unknown names are rejected only if they look like misspellings. A timeout may be any number,
// because callers pass the remainder of a deadline. `read(undefined)` neither validates nor allocates.

import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import { canSkipCallOptionsValidation } from '../options/fast-checks.ts';
import type { StartOptions, StopOptions } from '../runtime/startable.ts';
import type { ProposeOptions, ReadOptions, SessionCommand } from './consensus.ts';

const lenientTableSettings = { others: 'any', takesNull: true } as const;
const signal = { rule: rules.signal };
const timeoutOptionRow = { rule: rules.number, default: 5_000 };

const sessionOptions = new OptionTable<SessionCommand>(
  { id: { rule: rules.whole(1), required: true }, serial: { rule: rules.whole(1), required: true } },
  lenientTableSettings,
);

/**
 * The options of a consensus plugin's `propose` and `openSession`. The plugin itself checks whether it
 * requires a key or supports sessions.
 */
export const proposeOptions: OptionTable<ProposeOptions, 'key' | 'session' | 'signal' | 'maxBytes'> =
  new OptionTable(
    {
      key: { rule: rules.string },
      session: { rule: sessionOptions.rule },
      signal,
      timeoutMs: timeoutOptionRow,
      maxBytes: { rule: rules.whole(1) },
    },
    lenientTableSettings,
  );

/**
 * Validates the options of `propose`, but may leave their defaults unapplied. Options that contain only a
 * timeout and a signal get a quick check, because the full validation in {@link proposeOptions} would make a
 * Raft write 2 % slower.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID with every issue.
 */
export function checkedProposeOptions(options: ProposeOptions | undefined): ProposeOptions {
  const isCommon =
    options !== undefined &&
    canSkipCallOptionsValidation(options) &&
    options.session === undefined &&
    options.maxBytes === undefined;
  return isCommon ? options : proposeOptions.read(options);
}

/** The options of a consensus plugin's `read`. The plugin itself checks whether it supports the level. */
export const readOptions: OptionTable<ReadOptions, 'query' | 'level' | 'signal'> = new OptionTable(
  {
    query: { rule: rules.that((value) => ArrayBuffer.isView(value), 'a Uint8Array') },
    level: { rule: rules.oneOf('linearizable', 'lease', 'stale') },
    signal,
    timeoutMs: timeoutOptionRow,
  },
  lenientTableSettings,
);

/** The options of `start` and `join`. */
export const startOptions: OptionTable<StartOptions, 'signal'> = new OptionTable(
  { signal },
  lenientTableSettings,
);

/** The options of a plugin's `stop` and `leave`. */
export const pluginStopOptions: OptionTable<StopOptions> = new OptionTable(
  { deadlineMs: timeoutOptionRow },
  lenientTableSettings,
);
