// The option table for the `timing` that a host or a test fixture passes to its plugins.

import type { Overrides } from '../options/partial-options.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import type { Timing } from './context.ts';

export const timingOptions: OptionTable<Overrides<Timing>, keyof Timing> = new OptionTable(
  {
    heartbeatIntervalMs: { rule: rules.positive },
    stallTimeoutMs: { rule: rules.positive },
    discoveryIntervalMs: { rule: rules.positive },
    electionTimeoutMs: { rule: rules.positive },
    leaderTimeoutMs: { rule: rules.positive },
    maxRetries: { rule: rules.whole(0) },
    retryDelayMs: { rule: rules.positive },
  },
  { others: 'any' },
);
