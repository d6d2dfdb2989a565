// The steps of UPGRADING.md that errors refer to. A test checks that the page has a heading for each of them.

import type { OptionRule } from './option-rule.ts';

export const upgradeSteps = {
  durable: 'Store state with durable()',
  workflows: 'Make workflows strict',
  payloads: 'Send plain data',
  deadlines: 'Give slow handlers a deadline',
  keys: 'Remove the options for keys',
  tests: 'List the errors that a test expects',
  rehearsals: 'Expect a rehearsal to fail for every finding',
  imports: 'Import each name from its entry point',
  stores: 'Complete a custom store',
  stateChanges: 'Declare each change of a state',
  handlerCalls: 'Change other entities through the outbox or with a key',
  failures: 'Say where a failure goes',
  disks: 'Say where the data is stored',
  ranges: 'Give each range a bound',
  schemas: 'Give a schema to everything that a gateway sends',
  credentials: 'Let the gateway check credentials again',
  subjects: 'State whose data it is',
  replays: 'Keep a workflow function repeatable',
  branches: 'Expect a run to finish its branches',
  runIds: 'Reuse a run id with replace',
  stepCalls: 'Give a key to the calls of a step',
  totals: 'Say how a total recognizes a reset',
} as const;

export type UpgradeStep = keyof typeof upgradeSteps;

/** Returns the hint of an error about something that a program has to change in an upgrade. */
export const upgradeHint = (step: UpgradeStep): string => `see "${upgradeSteps[step]}" in UPGRADING.md`;

/** Returns the rule of a flag that programs may still pass as `true`, and that selects nothing. */
export const alwaysOn =
  (step: UpgradeStep): OptionRule =>
  (value) =>
    value === true ? undefined : [{ path: '', message: "can't be turned off", hint: upgradeHint(step) }];
