// All that is kept of a run, and the changes that lead to it. This is a stored format: later releases read what this one writes. Only
// `apply` changes a history, and it never changes a part that is no list or table, so that a copy is cheap.
//
// Release 7561df54 reads this format too. It keeps unknown fields of a history, an entry, a wait and a summary, and ignores unknown changes.

import type { Headers } from '@actor/core';
import type { HistoryEntry } from '../status.ts';
import { entryBytes, sizeOf } from './bounds.ts';
import type { LateMessage } from './late-messages.ts';
import { addPage } from './paged.ts';
import { addReceipt, type Receipt } from './receipts.ts';
import type { Summary, Wait } from './records.ts';
import { applyRetry, type LoggedEntry, type Path } from './retry.ts';
import type { Starts } from './starts.ts';
import { idOf } from './step-id.ts';
import { bytesOf, type Kept } from './values.ts';

export type { Receipt };
export type { Start, Summary, Wait } from './records.ts';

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

interface InboxMessage {
  readonly name: string;
  readonly key: string;
  readonly value?: Kept;
  readonly atMs: number;
}

interface Cancellation {
  readonly why: string;
  /** The function gets so many entries, and no more. */
  readonly after: number;
  /** The parent is still stopping its other descendants, or undoing newer steps. It cancels this run again when its undo may start. */
  readonly defersUndo?: boolean | undefined;
}

/** A part of a round in which steps ran without start records: in a batch, or on a node of release 7561df54. */
interface Untracked {
  /** Each step that the function asks for before it has received more entries than this may have started. */
  readonly upTo: number;
  /** Set if it was only a batch of this release: the version of the workflow there. */
  readonly batchVersion?: number | undefined;
}

interface Recurrence {
  readonly token: string;
  readonly input?: Kept;
  /** How many runs it has started. */
  readonly count: number;
  readonly overlap?: 'allow' | 'skip' | undefined;
}

/** Runs that were started together, and have no entities of their own. */
export interface BatchStart {
  /** The tokens of their rounds begin with it. */
  readonly token: string;
  readonly beganMs: number;
  readonly isDelayed: boolean;
  /** The version of the workflow that gives the runs their first try. Release 7561df54 stored none. */
  readonly version?: number | undefined;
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
  /** In the order in which a replay gives them to the function. */
  entries: LoggedEntry[];
  /** What had happened after a failure that is retried. A step that the function asks for again takes its entry from here. */
  spares: LoggedEntry[];
  /** The failures that were retried. */
  failures?: readonly LoggedEntry[] | undefined;
  /** The retried paths on which other steps followed the failure, oldest first. */
  paths?: readonly Path[] | undefined;
  /** The names of the steps that were retried. */
  retried?: readonly string[] | undefined;
  /** Of the inputs, entries and spares, roughly. */
  bytes: number;
  /** The ids of the pages that hold results of this round, and the part of `bytes` that is in them. */
  pages?: readonly string[] | undefined;
  pagedBytes?: number | undefined;
  /** The last value of `run.progress`. */
  progress?: Kept;
  /** By the id of the step. */
  waits: Record<string, Wait>;
  inbox: InboxMessage[];
  /** The latest messages, of any round, that went to a branch which the function no longer awaited. */
  lateMessages?: readonly LateMessage[] | undefined;
  /** The oldest first. */
  receipts: Receipt[];
  cancellation?: Cancellation | undefined;
  /**
   * Null while each step that has started is recorded. Release 7561df54 records no starts, but counts activations here before it starts a
   * step. So a number means that any unfinished step may have started.
   */
  lives: number | null;
  untracked?: Untracked | undefined;
  /** How many reminders have arrived since the state last changed. The delay of the next one grows with it. */
  wakes?: number | undefined;
  /** Its parent, or `onStuck`, has yet to hear of its state. */
  isUntold?: boolean | undefined;
  /** What its reminder and its deletion are set to. */
  wakeMs?: number | undefined;
  deleteMs?: number | undefined;
  starts?: Starts | undefined;
  schedule?: Recurrence | undefined;
  batch?: BatchStart | undefined;
  /** One for each input of the batch. */
  seats?: readonly Seated[] | undefined;
  /** The runs of a batch whose steps had not started when it shut down gracefully. */
  untried?: readonly number[] | undefined;
  /** The first step that a batch has started, and the seat of its run. */
  firstStep?: { readonly at: number; readonly id: string } | undefined;
}

export type Change =
  | { readonly is: 'round'; readonly round: Round; readonly parent?: Parent | undefined }
  | { readonly is: 'entry'; readonly entry: HistoryEntry }
  | { readonly is: 'wait'; readonly step: string; readonly wait: Wait }
  | {
      readonly is: 'message';
      readonly message: InboxMessage;
      readonly isKeyed: boolean;
      readonly isAsk?: boolean;
    }
  | { readonly is: 'late'; readonly messages: readonly LateMessage[] }
  | { readonly is: 'answer'; readonly receipt: Receipt }
  | { readonly is: 'cancel'; readonly why: string; readonly defersUndo?: boolean }
  | { readonly is: 'undo' }
  | { readonly is: 'retry' }
  | { readonly is: 'life'; readonly batchVersion?: number | undefined }
  | { readonly is: 'track' }
  | { readonly is: 'progress'; readonly value?: Kept }
  | { readonly is: 'page'; readonly id: string; readonly steps: readonly string[] }
  | { readonly is: 'woke' }
  | { readonly is: 'summary'; readonly summary: Summary; readonly atMs: number; readonly isUntold?: boolean }
  | { readonly is: 'told' }
  | { readonly is: 'times'; readonly wakeMs?: number | undefined; readonly deleteMs?: number | undefined }
  | { readonly is: 'starts'; readonly starts: Starts }
  /** Never stored as an event: the history is written whole, so that the old data is gone. */
  | { readonly is: 'reset'; readonly retained: Partial<History> }
  | { readonly is: 'schedule'; readonly schedule: Recurrence }
  | { readonly is: 'batch'; readonly batch: BatchStart }
  | { readonly is: 'first-step'; readonly at: number; readonly id: string }
  | { readonly is: 'untried'; readonly seats: readonly number[] }
  | { readonly is: 'seat'; readonly at: number; readonly seated: Seated };

/** The end of a child comes as a message of this name, with the key of its step. */
export const childEnd = '$child';

/** The runs of a batch. */
export const seatsMax = 100;

export const emptyHistory = (): History => ({
  summary: { state: 'new' },
  sinceMs: 0,
  entries: [],
  spares: [],
  bytes: 0,
  waits: {},
  inbox: [],
  receipts: [],
  lives: null,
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

/** Returns false only if the body of this unfinished step has certainly never been called. */
export function mayHaveStarted(
  { waits, lives, untracked }: History,
  { id, askedAt, cause }: { readonly id: string; readonly askedAt: number; readonly cause: unknown },
): boolean {
  const { start, tries = 0 } = waits[id] ?? {};
  if (start !== undefined || tries > 0 || lives !== null) return true;
  return untracked !== undefined && (askedAt <= untracked.upTo || cause === undefined);
}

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
      return beginRound(history, change);
    case 'entry':
      return enter(history, change.entry);
    case 'wait':
      history.waits[change.step] = change.wait;
      return;
    case 'message': {
      const { name, key } = change.message;
      history.inbox.push(change.message);
      if (change.isKeyed) addReceipt(history.receipts, { name, key, ...(change.isAsk && { isOpen: true }) });
      return;
    }
    case 'late':
      history.lateMessages = change.messages;
      return;
    case 'answer':
      return addReceipt(history.receipts, change.receipt);
    case 'cancel':
      history.cancellation = {
        why: change.why,
        after: history.entries.length,
        defersUndo: change.defersUndo,
      };
      return;
    case 'undo':
      history.cancellation &&= { ...history.cancellation, defersUndo: undefined };
      return;
    case 'retry':
      return applyRetry(history);
    case 'progress':
      history.progress = change.value;
      return;
    case 'page':
      return addPage(history, change.id, change.steps);
    case 'woke':
      history.wakes = (history.wakes ?? 0) + 1;
      return;
    case 'summary':
      return summarize(history, change);
    case 'told':
      history.isUntold = undefined;
      return;
    case 'times':
      history.wakeMs = change.wakeMs;
      history.deleteMs = change.deleteMs;
      return;
    case 'starts':
      history.starts = change.starts;
      return;
    case 'reset':
      for (const name of Object.keys(history)) Reflect.deleteProperty(history, name);
      Object.assign(history, emptyHistory(), change.retained);
      return;
    case 'schedule':
      history.schedule = change.schedule;
      history.cancellation = undefined;
      return;
    case 'life':
    case 'track':
      return track(history, change);
    case 'batch':
    case 'first-step':
    case 'untried':
    case 'seat':
      return applyToBatch(history, change);
  }
}

type ChangeOf<K extends Change['is']> = Extract<Change, { readonly is: K }>;

function beginRound(history: History, change: ChangeOf<'round'>): void {
  history.first ??= history.round;
  history.parent ??= change.parent;
  history.round = change.round;
  history.inbox = history.inbox.filter(({ name }) => name !== childEnd);
  history.bytes = bytesOf(change.round.input) + bytesOf(history.first?.input);
  Object.assign(history, { entries: [], spares: [], waits: {}, lives: null });
  if (history.first === undefined) return;
  history.retried = history.failures = history.paths = history.untracked = undefined;
  history.pages = history.pagedBytes = undefined;
}

function track(history: History, change: ChangeOf<'life' | 'track'>): void {
  if (change.is === 'track') {
    history.untracked = { upTo: history.entries.length };
    history.lives = null;
  } else if (change.batchVersion === undefined) history.lives = (history.lives ?? 0) + 1;
  else history.untracked = { upTo: 0, batchVersion: change.batchVersion };
}

function applyToBatch(history: History, change: ChangeOf<'batch' | 'first-step' | 'untried' | 'seat'>): void {
  if (change.is === 'seat') history.seats = history.seats?.with(change.at, change.seated);
  else if (change.is === 'first-step') history.firstStep = { at: change.at, id: change.id };
  else if (change.is === 'untried') history.untried = change.seats;
  else {
    history.batch = change.batch;
    history.seats = change.batch.inputs.map(() => null);
    history.bytes = change.batch.inputs.reduce((sum, input) => sum + entryBytes + bytesOf(input), 0);
  }
}

function summarize(history: History, change: ChangeOf<'summary'>): void {
  if (change.summary.state !== history.summary.state) {
    history.sinceMs = change.atMs;
    if (history.wakes !== undefined) history.wakes = undefined;
  }
  history.summary = change.summary;
  history.isUntold = change.isUntold;
}

function enter(history: History, entry: HistoryEntry): void {
  const id = idOf(entry);
  const { message } = entry;
  const isSpare = remove(history.spares, (spare) => spare.is === entry.is && idOf(spare) === id);
  if (!isSpare) history.bytes += sizeOf(entry);
  if (!isSpare && message !== undefined)
    remove(history.inbox, ({ name, key }) => name === message.name && key === message.key);
  history.entries.push(entry);
  delete history.waits[id];
}

function remove<T>(list: T[], isIt: (one: T) => boolean): boolean {
  const at = list.findIndex(isIt);
  if (at >= 0) list.splice(at, 1);
  return at >= 0;
}
