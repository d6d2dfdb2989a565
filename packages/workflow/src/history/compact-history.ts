// The compact form in which a run's state and events are stored from cluster version 9.
//
// These tables are a stored format. Never change or reorder a field or its choices. A field that they lack is stored
// under its name, so a new field of a history needs no change here.

import type { CompactStorage } from '@actor/cluster';
import { type Form, forms, fromCompactForm, toCompactForm } from '@actor/core/internal';

const { any, time, emptyList, emptyMap, list, map, record } = forms;
const optional = [undefined, any];
const optionalTime = [undefined, time];
const flag = [undefined, true];

const summary = record({
  state: ['running', 'done', 'new', 'waiting', 'sleeping', 'queued', 'cancelled', 'stuck', 'scheduled'],
  result: optional,
  step: [undefined, 'deleted', any],
  isRecentCall: flag,
  dueMs: optionalTime,
  limit: optional,
  turn: optional,
  error: optional,
});

const entry = record({
  nth: optional,
  hasNoUndo: [true],
  value: [any],
  tookMs: [any],
  name: ['a strict run, which needs a newer @actor/workflow', any],
  kind: ['step', 'strict', 'call', 'sleep', 'until', 'child', 'result', 'undo'],
  atMs: [time],
  version: [undefined, 1e9, any],
  isChecked: flag,
  is: ['done', 'began', 'failed'],
  payloadHash: optional,
  receiverHash: optional,
  dueMs: optionalTime,
  message: [undefined, record({ name: [any], key: [any] })],
  child: optional,
  tries: optional,
  sentBy: optional,
  readHash: optional,
});

const start = record({
  hasNoUndo: [true],
  askedAt: [any],
  process: [any],
  version: [1, any],
  child: optional,
  payloadHash: optional,
  firstAttemptMs: optionalTime,
  windowStartMs: optionalTime,
  hasAllReplies: flag,
});

const call = record({
  outcome: optional,
  id: [any],
  payloadHash: [any],
  receiverHash: [any],
  nth: optional,
});

const wait = record({
  start: [start],
  calls: [undefined, list(call)],
  tries: [0, any],
  limit: optional,
  turn: optional,
  dueMs: optionalTime,
  setMs: optionalTime,
  error: optional,
});

const round = record({
  input: [any],
  startedBy: optional,
  number: [1, any],
  token: [any],
  beganMs: [time],
  trace: optional,
  label: optional,
  deadlineAtMs: optionalTime,
  scheduledMs: optionalTime,
});

const parent = record({ workflow: [any], id: [any], key: [any], onEnd: optional });

const startCall = { digest: optional, key: [any], untilMs: [time], holder: optional };
const tombstone = record({
  state: ['done', 'cancelled'],
  result: [any],
  user: optional,
  expiredMs: [time],
  isErased: flag,
  ...startCall,
  token: [any],
  atMs: [time],
});
const current = record({
  ...startCall,
  endedAs: [undefined, 'done', 'cancelled'],
  user: optional,
  parent: optional,
});
const starts = record({ current: [current], tombstones: [undefined, list(tombstone)] });

const message = record({ value: [any], sentBy: optional, name: [any], key: [any], atMs: [time] });

const receipt = record({
  answer: [undefined, record({ value: [any] })],
  isOpen: flag,
  untilMs: optionalTime,
  name: [any],
  key: [any],
  atMs: [time],
  digest: optional,
  user: optional,
  token: optional,
  isReplayed: flag,
});

const history = record({
  waits: [emptyMap, map(wait)],
  wakeMs: optionalTime,
  deleteMs: [time],
  summary: [summary],
  sinceMs: [0, time],
  bytes: [any],
  inbox: [emptyList, list(message)],
  receipts: [emptyList, list(receipt)],
  entries: [list(entry)],
  starts: [starts],
  round: [round],
  parent: [undefined, parent],
  isUntold: flag,
  wakes: optional,
  first: [undefined, round],
  spares: [emptyList, list(entry)],
  lives: [null],
});

const change = record({
  is: ['entry', 'wait', 'summary', 'times', 'message', 'answer', 'woke', 'round', 'starts', any],
  entry: [undefined, entry],
  step: optional,
  wait: [undefined, wait],
  summary: [undefined, summary],
  atMs: optionalTime,
  wakeMs: optionalTime,
  deleteMs: optionalTime,
  message: [undefined, message],
  isKeyed: [undefined, true, false],
  isAsk: [undefined, true, false],
  receipt: [undefined, receipt],
  isUntold: flag,
  round: [undefined, round],
  parent: [undefined, parent],
  starts: [undefined, starts],
});

const codecOf = (form: Form): CompactStorage['state'] => ({
  encode: (value) => toCompactForm(form, value),
  decode: (stored) => fromCompactForm(form, stored),
});

export const compactHistory: Pick<CompactStorage, 'state' | 'event'> = {
  state: codecOf(history),
  event: codecOf(list(change)),
};
