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

/** Returns fields whose values are their names, or times if the names end in "Ms". */
const named = (names: string): object =>
  Object.fromEntries(names.split(' ').map((name, at) => [name, name.endsWith('Ms') ? atMs + at : name]));
const each = (name: string, choices: string): object[] => choices.split(' ').map((one) => ({ [name]: one }));

test('every field and every choice has a fixed place', () => {
  const fullRound = named('input startedBy number token beganMs trace label deadlineAtMs scheduledMs');
  const fullEntry = named(
    'nth value tookMs name atMs version payloadHash receiverHash dueMs child tries sentBy readHash',
  );
  const start = named('askedAt process version child payloadHash firstAttemptMs windowStartMs');
  const calls = [named('outcome id payloadHash receiverHash nth')];
  const fullWait = {
    ...named('tries limit turn dueMs setMs error'),
    start: { ...start, hasAllReplies: true },
    calls,
  };
  const tombstone = named('result user expiredMs digest key untilMs holder token atMs');
  const state = {
    ...named('wakeMs deleteMs sinceMs bytes wakes'),
    waits: { id: fullWait },
    summary: named('result step dueMs limit turn error'),
    inbox: [named('value sentBy name key atMs')],
    receipts: [{ ...named('untilMs name key atMs digest user token'), isOpen: true }, { isReplayed: true }],
    entries: [
      ...each('kind', 'step strict call sleep until child result undo'),
      ...each('is', 'done began failed'),
    ],
    spares: [{ ...fullEntry, message: named('name key') }],
    starts: {
      current: named('digest key untilMs holder user parent'),
      tombstones: [{ ...tombstone, isErased: true }, ...each('state', 'done cancelled')],
    },
    round: fullRound,
    first: named('token'),
    parent: named('workflow id key onEnd'),
    isUntold: true,
  };
  const summaries = each('state', 'running done new waiting sleeping queued cancelled stuck scheduled');
  const changes = [
    ...each('is', 'entry wait summary times message answer woke round starts'),
    ...summaries.map((summary) => ({ summary })),
    ...each('endedAs', 'done cancelled').map((current) => ({ starts: { current } })),
    { ...named('step atMs wakeMs deleteMs'), isKeyed: false, isUntold: true },
    { isAsk: false },
  ];
  const stored = [compactHistory.state.encode(state), compactHistory.event.encode(changes)];
  expect(stored.map((form) => JSON.stringify(form))).toEqual([
    '[819676,1,"id",378,753,"askedAt","process","version","child","payloadHash",-3,-2,1,17,"outcome","id","payloadHash","receiverHash","nth","tries","limit","turn",-5,-4,"error",-8,-7,1859,"result","step",-6,"limit","turn","error",-6,"bytes",1,2,"value","sentBy","name","key",-4,2,568,454,-8,"name","key",-5,"digest","user","token",11,11230,6046,862,16366,16318,16270,16222,16174,16126,16078,16030,2,153,"digest","key",-6,"holder","user","parent",3,2608,2607,464,"result","user",-6,"digest","key",-3,"holder","token",0,726,"input","startedBy","number","token",-4,"trace","label",-1,0,8,"workflow","id","key","onEnd","wakes",33,"token",1,5305363,"nth","value",1800000000002,"name",-4,"version","payloadHash","receiverHash",0,0,"name","key","child","tries","sentBy","readHash",1800000000008]',
    '[22,16906,57584,"step",-2,-1,0,405514,0,38,405514,0,22,98,8,98,7,98,6,98,5,98,4,98,3,98,2,98,1,98,0,8,7,6,5,4,3,2,1,0,1800000000003]',
  ]);
  expect([compactHistory.state.decode(stored[0]), compactHistory.event.decode(stored[1])]).toEqual([
    state,
    changes,
  ]);
});
