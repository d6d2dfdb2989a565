// The compact forms are stored, so these texts must never change.

import { expect, test } from 'vitest';
import { compactHistory } from '../src/history/compact-history.ts';
import { emptyHistory } from '../src/history/history.ts';
import { createStrictMarker } from '../src/history/keys.ts';

const atMs = 1_800_000_000_000;
const round = { number: 1, token: '7r83oqso437scso3n', input: '{"to":"ann"}', beganMs: atMs };
const starts = { current: { key: '236f34a4640ed2b479bf', untilMs: atMs + 120_000 } };
const entry = {
  kind: 'step',
  name: 'work',
  is: 'done',
  atMs: atMs + 9,
  value: '1',
  tookMs: 4,
  hasNoUndo: true,
};
const wait = { tries: 0, start: { process: '4qi9c77d', version: 1, askedAt: 2, hasNoUndo: true } };
const message = { name: 'note', key: 'k', value: '"hi"', atMs: atMs + 5 };
const receipt = { name: 'price', key: 'p', answer: { value: '7' }, atMs: atMs + 6 };
const parent = { workflow: 'order', id: '7', key: 'c1' };
const started = {
  ...emptyHistory(),
  round,
  starts,
  sinceMs: atMs,
  bytes: 226,
  entries: [createStrictMarker(atMs, true), entry],
};

const states = {
  job: { ...started, summary: { state: 'done', result: '1' }, deleteMs: atMs + 86_400_000 },
  caller: {
    ...started,
    summary: { state: 'waiting', step: 'pay', isRecentCall: true },
    waits: { 'call 1 pay': { tries: 1, calls: [{ id: 'a1', payloadHash: 'h', receiverHash: 'r' }] } },
    inbox: [message],
    receipts: [receipt],
    parent,
    wakeMs: atMs + 5_000,
    fieldOfLaterRelease: [1],
  },
  tombstone: {
    ...emptyHistory(),
    summary: { state: 'new', step: 'deleted' },
    starts: { tombstones: [{ ...starts.current, token: round.token, state: 'done', atMs }] },
  },
};
const events = {
  step: [
    { is: 'entry', entry },
    { is: 'wait', step: 'step 2 work', wait },
  ],
  start: [
    { is: 'round', round, parent },
    { is: 'starts', starts },
    { is: 'times', wakeMs: atMs + 5_000 },
  ],
  ask: [{ is: 'message', message, isKeyed: true, isAsk: true }, { is: 'answer', receipt }, { is: 'told' }],
};

test.each([
  [
    'state',
    states.job,
    String.raw`[24,86400000,11,"1",0,226,2,16,"1",4,"work",9,3518,0,0,0,"236f34a4640ed2b479bf",120000,0,"{\"to\":\"ann\"}","7r83oqso437scso3n",0,1800000000000]`,
  ],
  [
    'state',
    states.caller,
    String.raw`[-10979,{"fieldOfLaterRelease":[1]},1,"call 1 pay",7,1,0,"a1","h","r",1,5000,103,"pay",0,226,1,0,"\"hi\"","note","k",5,1,1,0,"7","price","p",6,2,16,"1",4,"work",9,3518,0,0,0,"236f34a4640ed2b479bf",120000,0,"{\"to\":\"ann\"}","7r83oqso437scso3n",0,0,"order","7","c1",1800000000000]`,
  ],
  [
    'state',
    states.tombstone,
    String.raw`[5190,22,0,0,3,1,15,"236f34a4640ed2b479bf",120000,"7r83oqso437scso3n",0,1800000000000]`,
  ],
  [
    'event',
    events.step,
    String.raw`[2,67,"step 2 work",0,0,2,"4qi9c77d",11,16,"1",4,"work",0,1800000000009]`,
  ],
  [
    'event',
    events.start,
    String.raw`[3,355,5000,405512,0,0,"236f34a4640ed2b479bf",120000,304135,0,"{\"to\":\"ann\"}","7r83oqso437scso3n",0,0,"order","7","c1",1800000000000]`,
  ],
  [
    'event',
    events.ask,
    String.raw`[3,9,"told",25349,1,0,"7","price","p",1,12676,0,"\"hi\"","note","k",0,1800000000005]`,
  ],
] as const)('the stored form of %s %# is fixed', (kind, value, text) => {
  expect(JSON.stringify(compactHistory[kind].encode(value))).toBe(text);
  expect(compactHistory[kind].decode(JSON.parse(text))).toEqual(value);
});
