// The options of one message, and of what a handler calls. They are on the hot path, so a call without options asks no table. Programs hand
// on their own options here, so only a misspelt name is refused.

import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import type { EveryOptions, SaveOptions } from './actor.ts';
import type { AskOptions, ReliableOptions, StreamOptions } from './ref.ts';
import type { WakeOptions } from './reminder.ts';

const terms = { others: 'any', takesNull: true } as const;
const signal = { rule: rules.signal };

export const askOptions: OptionTable<AskOptions, keyof AskOptions> = new OptionTable(
  { timeoutMs: { rule: rules.positive }, signal },
  terms,
);

export const streamOptions: OptionTable<
  StreamOptions<unknown>,
  'timeoutMs' | 'signal' | 'resume'
> = new OptionTable(
  {
    timeoutMs: { rule: rules.duration(1) },
    signal,
    aheadMax: { rule: rules.whole(1), default: 16 },
    resume: { rule: rules.callable },
    resumeTimeoutMs: { rule: rules.duration(1), default: 60_000 },
  },
  terms,
);

export const reliableOptions: OptionTable<ReliableOptions, 'key' | 'signal'> = new OptionTable(
  { key: { rule: rules.text(256) }, timeoutMs: { rule: rules.duration(1), default: 60_000 }, signal },
  { others: 'any' },
);

/** Whether a time can be depends on the clock, so the cluster checks the values. */
const wake = {
  remind: { rule: rules.anything },
  deleteAt: { rule: rules.anything },
  deleteAfterMs: { rule: rules.anything },
};

export const saveOptions: OptionTable<SaveOptions, keyof SaveOptions> = new OptionTable(
  { within: { rule: rules.callable }, ...wake },
  terms,
);

export const recordOptions: OptionTable<WakeOptions, keyof WakeOptions> = new OptionTable(wake, terms);

export const everyOptions: OptionTable<EveryOptions> = new OptionTable(
  { keepAlive: { rule: rules.flag, default: false } },
  terms,
);

export const refOptions: OptionTable<{ readonly uid?: number | undefined }, 'uid'> = new OptionTable(
  // A number that is no uid means a life that nobody has.
  { uid: { rule: rules.that((value) => typeof value === 'number', 'a number') } },
  terms,
);
