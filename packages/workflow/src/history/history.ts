// All that is kept of a run, and the changes that lead to it. This is a stored format: later releases read what this one writes. Only
// `apply` changes a history, and it never changes a part that is no list or table, so that a copy is cheap.

import type { Headers } from '@actor/core';
import type { HistoryEntry, RunError, RunState } from '../status.ts';
import { bytesOf, type Kept } from './values.ts';

/** The run that waits for this one. */
export interface Parent {
  readonly workflow: string;
  readonly id: string;
  /** That of the step which has started it. */
  readonly key: string;
}

export interface Round {
  /** Counts from 1. */
  readonly number: number;
  /** No other round of any run has it. The keys of its steps begin with it. */
  readonly token: string;
  readonly input?: Kept;
  /** The function does not run before. */
  readonly beganMs: number;
  /** The trace context of the call that started the run. */
  readonly trace?: Headers | undefined;
}

/** Why a step that the function has asked for doesn't run yet. */
export interface Wait {
  /** How many tries have failed. */
  readonly tries: number;
  readonly error?: RunError | undefined;
  readonly dueMs?: number | undefined;
  /** When `dueMs` was reckoned. */
  readonly setMs?: number | undefined;
  readonly limit?: string | undefined;
  readonly turn?: string | undefined;
}

interface InboxMessage {
  readonly name: string;
  readonly key: string;
  readonly value?: Kept;
  readonly atMs: number;
}

/** A message that has come, and must not come again. */
export interface Receipt {
  readonly name: string;
  readonly key: string;
  readonly answer?: { readonly value?: Kept } | undefined;
}

/** What a run does, as far as anybody needs to know without a replay. */
export interface Summary {
  readonly state: RunState;
  readonly step?: string | undefined;
  readonly error?: RunError | undefined;
  readonly dueMs?: number | undefined;
  readonly limit?: string | undefined;
  readonly turn?: string | undefined;
  readonly result?: Kept;
  /** The stack of a stuck run's error, for the console. */
  readonly stack?: string | undefined;
  /** Of a stuck run: `retry` repeats the steps that have failed from this entry on. */
  readonly retryFrom?: number | undefined;
  /** Of a run that is stuck in older code than has written it: code of this version goes on with it. */
  readonly needsVersion?: number | undefined;
}

interface Cancellation {
  readonly why: string;
  /** The function gets so many entries, and no more. */
  readonly after: number;
}

interface Recurrence {
  readonly token: string;
  readonly input?: Kept;
  /** How many runs it has started. */
  readonly count: number;
}

/** Runs that were started together, and have no entities of their own. */
export interface BatchStart {
  /** The tokens of their rounds begin with it. */
  readonly token: string;
  readonly beganMs: number;
  readonly isDelayed: boolean;
  /** As they are kept; `''` stands for undefined. */
  readonly inputs: readonly string[];
  readonly trace?: Headers | undefined;
}

/** What a batch has of one run: nothing yet, what its first try has led to, or that it has its own entity. */
export type Seated = null | readonly Change[] | 'left';

export interface History {
  summary: Summary;
  sinceMs: number;
  /** Undefined before the start. */
  round?: Round | undefined;
  /** The first round, once there is another. */
  first?: Round | undefined;
  parent?: Parent | undefined;
  entries: HistoryEntry[];
  /** What had happened after a failure that is retried. A step that the function asks for again takes its entry from here. */
  spares: HistoryEntry[];
  /** The names of the steps that were retried. */
  retried?: readonly string[] | undefined;
  /** Of the inputs, entries and spares, roughly. */
  bytes: number;
  /** By the id of the step. */
  waits: Record<string, Wait>;
  inbox: InboxMessage[];
  /** The oldest first. */
  receipts: Receipt[];
  cancellation?: Cancellation | undefined;
  /** How many lives of the run have tried to get a step done since the last one was. */
  lives: number;
  /** Its parent, or `onStuck`, has yet to hear of its state. */
  isUntold?: boolean | undefined;
  /** What its reminder and its deletion are set to. */
  wakeMs?: number | undefined;
  deleteMs?: number | undefined;
  schedule?: Recurrence | undefined;
  batch?: BatchStart | undefined;
  /** One for each input of the batch. */
  seats?: readonly Seated[] | undefined;
}

export type Change =
  | { readonly is: 'round'; readonly round: Round; readonly parent?: Parent | undefined }
  | { readonly is: 'entry'; readonly entry: HistoryEntry }
  | { readonly is: 'wait'; readonly step: string; readonly wait: Wait }
  | { readonly is: 'message'; readonly message: InboxMessage; readonly isKeyed: boolean }
  | { readonly is: 'answer'; readonly receipt: Receipt }
  | { readonly is: 'cancel'; readonly why: string }
  | { readonly is: 'retry' }
  | { readonly is: 'life' }
  | { readonly is: 'summary'; readonly summary: Summary; readonly atMs: number; readonly isUntold?: boolean }
  | { readonly is: 'told' }
  | { readonly is: 'times'; readonly wakeMs?: number | undefined; readonly deleteMs?: number | undefined }
  | { readonly is: 'schedule'; readonly schedule: Recurrence }
  | { readonly is: 'batch'; readonly batch: BatchStart }
  | { readonly is: 'seat'; readonly at: number; readonly seated: Seated };

/** The end of a child comes as a message of this name, with the key of its step. */
export const childEnd = '$child';

/** The runs of a batch. */
export const seatsMax = 100;

const receiptsMax = 1_000;
const receiptsMaxBytes = 150_000;
/** What an entry takes beside its name and value. */
const entryBytes = 80;

export const emptyHistory = (): History => ({
  summary: { state: 'new' },
  sinceMs: 0,
  entries: [],
  spares: [],
  bytes: 0,
  waits: {},
  inbox: [],
  receipts: [],
  lives: 0,
});

/** Not by `...`: each field that such a copy gains later would cost V8 a new hidden class. */
export const copyOf = (history: History): History =>
  Object.assign(emptyHistory(), history, {
    entries: [...history.entries],
    spares: [...history.spares],
    waits: { ...history.waits },
    inbox: [...history.inbox],
    receipts: [...history.receipts],
  });

/** What a run is when its round begins then. */
export const summaryAtStart = (beganMs: number, nowMs: number): Summary =>
  beganMs > nowMs ? { state: 'sleeping', dueMs: beganMs } : { state: 'running' };

/** Of a run in its first round. */
export function historyOf(round: Round, changes: readonly Change[], nowMs: number): History {
  const history = emptyHistory();
  history.round = round;
  history.summary = summaryAtStart(round.beganMs, nowMs);
  history.sinceMs = Math.min(round.beganMs, nowMs);
  for (const change of changes) apply(history, change);
  return history;
}

/** Names a step within its round. */
export const idOf = ({ kind, name, nth = 1 }: Pick<HistoryEntry, 'kind' | 'name' | 'nth'>): string =>
  `${kind} ${nth} ${name}`;

export const hasEnded = ({ state }: Pick<Summary, 'state'>): boolean =>
  state === 'done' || state === 'cancelled';

export const receiptOf = ({ receipts }: History, name: string, key: string): Receipt | undefined =>
  receipts.findLast((one) => one.key === key && one.name === name);

export function endOfChild({ inbox, entries, spares }: History, key: string): Kept {
  const isIt = (message: HistoryEntry['message']): boolean =>
    message?.name === childEnd && message.key === key;
  return (inbox.find(isIt) ?? [...entries, ...spares].find(({ message }) => isIt(message)))?.value;
}

export function apply(history: History, change: Change): void {
  switch (change.is) {
    case 'round':
      history.first ??= history.round;
      history.parent ??= change.parent;
      history.round = change.round;
      history.inbox = history.inbox.filter(({ name }) => name !== childEnd);
      history.bytes = bytesOf(change.round.input) + bytesOf(history.first?.input);
      Object.assign(history, { entries: [], spares: [], retried: undefined, waits: {}, lives: 0 });
      return;
    case 'entry':
      return enter(history, change.entry);
    case 'wait':
      if (change.wait.tries > (history.waits[change.step]?.tries ?? 0)) history.lives = 0;
      history.waits[change.step] = change.wait;
      return;
    case 'message':
      history.inbox.push(change.message);
      if (change.isKeyed) receive(history, { name: change.message.name, key: change.message.key });
      return;
    case 'answer':
      return receive(history, change.receipt);
    case 'cancel':
      history.cancellation = { why: change.why, after: history.entries.length };
      history.lives = 0;
      return;
    case 'retry':
      return retry(history);
    case 'life':
      history.lives += 1;
      return;
    case 'summary':
      if (change.summary.state !== history.summary.state) history.sinceMs = change.atMs;
      history.summary = change.summary;
      history.isUntold = change.isUntold;
      return;
    case 'told':
      history.isUntold = undefined;
      return;
    case 'times':
      history.wakeMs = change.wakeMs;
      history.deleteMs = change.deleteMs;
      return;
    case 'schedule':
      history.schedule = change.schedule;
      history.cancellation = undefined;
      return;
    case 'batch':
      history.batch = change.batch;
      history.seats = change.batch.inputs.map(() => null);
      history.bytes = change.batch.inputs.reduce((sum, input) => sum + entryBytes + bytesOf(input), 0);
      return;
    case 'seat':
      history.seats = history.seats?.with(change.at, change.seated);
  }
}

const sizeOf = ({ name, value }: HistoryEntry): number => entryBytes + name.length + bytesOf(value);

function enter(history: History, entry: HistoryEntry): void {
  const id = idOf(entry);
  const { message } = entry;
  const isSpare = remove(history.spares, (spare) => spare.is === entry.is && idOf(spare) === id);
  if (!isSpare) history.bytes += sizeOf(entry);
  if (!isSpare && message !== undefined)
    remove(history.inbox, ({ name, key }) => name === message.name && key === message.key);
  if (entry.tookMs !== undefined) history.lives = 0;
  history.entries.push(entry);
  delete history.waits[id];
}

function receive({ receipts }: History, receipt: Receipt): void {
  remove(receipts, ({ name, key }) => name === receipt.name && key === receipt.key);
  receipts.push(receipt);
  let bytes = 0;
  const lastDropped = receipts.findLastIndex(({ name, key, answer }, at) => {
    bytes += name.length + key.length + bytesOf(answer?.value);
    return bytes > receiptsMaxBytes || receipts.length - at > receiptsMax;
  });
  receipts.splice(0, lastDropped + 1);
}

/** What came after a failure may have come because of it, so the function need not ask for that again. */
function retry(history: History): void {
  const { entries, summary, cancellation } = history;
  const { retryFrom = entries.length } = summary;
  const first = entries.findIndex(({ is }, at) => at >= retryFrom && is === 'failed');
  const later = first < 0 ? [] : entries.splice(first);
  const failed = later.filter(({ is }) => is === 'failed');
  for (const entry of failed) history.bytes -= sizeOf(entry);
  history.retried = [...new Set([...(history.retried ?? []), ...failed.map(({ name }) => name)])];
  (cancellation === undefined ? history.spares : entries).push(...later.filter(({ is }) => is !== 'failed'));
  history.lives = 0;
}

function remove<T>(list: T[], isIt: (one: T) => boolean): boolean {
  const at = list.findIndex(isIt);
  if (at >= 0) list.splice(at, 1);
  return at >= 0;
}
