// The rules and defaults for the options of the calls to a run.

import { runTagOptions } from '@actor/core/internal';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import type {
  CancelOptions,
  DeleteOptions,
  EnqueueOptions,
  EveryOptions,
  RetryRunOptions,
  Schedule,
  SendOptions,
  StartOptions,
  WaitOptions,
} from '../contract/run-handle.ts';
import type { StartTime } from './messages.ts';

const waitOptionRules = {
  timeoutMs: { rule: rules.patience, default: 60_000 },
  signal: { rule: rules.signal },
};

export const waitOptions: OptionTable<WaitOptions, 'signal'> = new OptionTable(waitOptionRules);

const exclusiveStartTimeRule = {
  together: ({ afterMs, at }: StartOptions) => ({
    at: at !== undefined && afterMs !== undefined && "can't be combined with afterMs",
  }),
};

export const delayOptions: OptionTable<
  Omit<StartOptions, 'replace' | 'subject' | 'label'>,
  'signal' | 'afterMs' | 'at'
> = new OptionTable(
  {
    ...waitOptionRules,
    afterMs: { rule: rules.duration(0) },
    at: {
      rule: rules.that(
        (at) => typeof at !== 'string' && Number.isFinite(Number(at ?? NaN)),
        'a date or a number',
      ),
    },
  },
  exclusiveStartTimeRule,
);

export const enqueueOptions: OptionTable<EnqueueOptions, 'signal' | 'afterMs' | 'at' | 'subject' | 'label'> =
  new OptionTable({ ...delayOptions.rows, ...runTagOptions.rows }, exclusiveStartTimeRule);

export const startOptions: OptionTable<StartOptions, 'signal' | 'afterMs' | 'at' | 'subject' | 'label'> =
  new OptionTable(
    {
      ...delayOptions.rows,
      replace: { rule: rules.flag, default: false },
      ...runTagOptions.rows,
    },
    exclusiveStartTimeRule,
  );

/** Converts the options `afterMs` and `at` to the fields of a start request. */
export const toStartTime = ({ afterMs, at }: StartOptions): StartTime =>
  at !== undefined ? { atMs: Number(at) } : afterMs === undefined ? {} : { afterMs };

export const sendOptions: OptionTable<SendOptions, 'signal' | 'key' | 'subject'> = new OptionTable({
  ...waitOptionRules,
  key: { rule: rules.text(256) },
  subject: runTagOptions.rows.subject,
});

export const retryRunOptions: OptionTable<RetryRunOptions, 'signal' | 'reuse'> = new OptionTable({
  ...waitOptionRules,
  reuse: { rule: rules.string },
});

export const cancelOptions: OptionTable<CancelOptions, 'signal'> = new OptionTable({
  ...waitOptionRules,
  undo: { rule: rules.flag, default: true },
});

export const deleteOptions: OptionTable<DeleteOptions, 'signal'> = new OptionTable({
  ...waitOptionRules,
  cancel: { rule: rules.flag, default: false },
});

export const everyOptions: OptionTable<EveryOptions, 'signal' | 'subject' | 'label'> = new OptionTable({
  ...waitOptionRules,
  ...runTagOptions.rows,
});

export const scheduleOptions: OptionTable<Schedule, 'timezone'> = new OptionTable(
  {
    cron: { rule: rules.string, required: true },
    timezone: { rule: rules.string },
    overlap: { rule: rules.oneOf('allow', 'skip'), default: 'allow' },
  },
  { called: 'schedule' },
);
