// Tests each guarantee check with histories that satisfy it and histories that violate it, to prove that the
// check can fail.
import { describe, expect, test } from 'vitest';
import {
  checkAccounted,
  checkAtMostOnce,
  checkCounters,
  checkDeathWatch,
  checkHeals,
  checkHistory,
  checkLocksEnd,
  checkMinorityStops,
  checkOneOwner,
  checkOrder,
  checkReliable,
  checkSettles,
  type Observation,
  type Recorded,
} from '../src/plugin/index.ts';
import { type Fault } from '@actor/core/testkit';
import {
  asked,
  by,
  crashed,
  history,
  item,
  letter,
  opened,
  process,
  processed,
  received,
  sent,
  settled,
  texts,
} from './history-builders.ts';

describe('checkOrder', () => {
  test('checkOrder accepts messages that arrive in order, with gaps and from several senders', () => {
    const other: Observation = {
      kind: 'sent',
      id: 9,
      what: 'tell',
      process,
      sender: 'a#1/other',
      receiver: 'b/worker',
    };
    expect(
      checkOrder(history(sent(1), sent(2), other, sent(3), received(1), received(3), received(9))),
    ).toEqual([]);
  });

  test('checkOrder reports a message that overtakes an earlier one', () => {
    const violations = checkOrder(history(sent(1), sent(2), received(2), received(1)));
    expect(violations).toMatchObject([{ promise: 'G1' }]);
    expect(texts(violations)).toEqual([
      'a#1/client → b#1/worker@1: message 1 arrived at 3 ms, after one that was sent later.',
    ]);
  });

  test('checkOrder accepts a stream whose values arrive in order, even if the stream fails early', () => {
    const counts = [opened(1, 2), item(1, 1), item(1, 2), settled(1)];
    const breaks = [opened(2, 5), item(2, 1), settled(2, { how: 'error' })];
    expect(checkOrder(history(...counts, ...breaks))).toEqual([]);
  });

  test.each([
    ['skips a value', [item(1, 1), item(1, 3)]],
    ['repeats a value', [item(1, 1), item(1, 1)]],
    ['completes before its last value', [item(1, 1), settled(1)]],
  ])('checkOrder reports a stream that %s', (_, rest) => {
    expect(checkOrder(history(opened(1, 4), ...rest))).toMatchObject([{ promise: 'G1' }]);
  });
});

describe('checkAtMostOnce', () => {
  test('checkAtMostOnce accepts messages that run once or never', () => {
    expect(checkAtMostOnce(history(sent(1), sent(2), received(1)))).toEqual([]);
  });

  test.each(['b#1/worker@1', 'b#2/worker@1', 'c#1/worker@1'])(
    'checkAtMostOnce reports a message that runs a second time, on %s',
    (life) => {
      const violations = checkAtMostOnce(history(sent(1), received(1), received(1, life)));
      expect(texts(violations)).toEqual([
        `Message 1 ran twice: by b#1/worker@1 at 1 ms, and by ${life} at 2 ms.`,
      ]);
    },
  );
});

describe('checkReliable', () => {
  const entrusted = (id: number): Observation => ({
    kind: 'entrusted',
    id,
    sender: 'a#1/client',
    receiver: 'b/worker',
  });
  const holds = (state: string, ...ids: readonly number[]): Observation => ({ kind: 'holds', state, ids });

  test('checkReliable accepts a history in which each actor instance processed each message at most once', () => {
    const seen = [entrusted(1), entrusted(2), holds(by, 1), settled(1), holds(by, 1, 2)];
    const anew = [holds('c#1/worker@2', 1), settled(2, { how: 'error' })];
    expect(checkReliable(history(...seen, ...anew))).toEqual([]);
  });

  test('checkReliable accepts a history in which a reliable tell is acknowledged first and recorded as applied later', () => {
    expect(checkReliable(history(entrusted(1), settled(1), holds('register', 1)))).toEqual([]);
  });

  test('checkReliable reports a message that was processed twice as one violation', () => {
    const seen = [entrusted(1), holds('register', 1), holds('register', 1, 1), holds('register', 1, 1, 2)];
    expect(checkReliable(history(...seen))).toEqual([
      {
        promise: 'G3',
        text: 'register has processed 1 from a#1/client to b/worker twice, as seen at 2 ms.',
      },
    ]);
  });

  test('checkReliable reports a message that was acknowledged but never processed', () => {
    expect(checkReliable(history(entrusted(1), entrusted(2), holds(by, 2), settled(1), settled(2)))).toEqual([
      {
        promise: 'G3',
        text: 'The reliable tell 1 from a#1/client to b/worker was acknowledged but never processed.',
      },
    ]);
  });
});

const acted = (life: string, epoch?: number): Observation => ({ kind: 'acted', entity: 'e', epoch, life });

describe('checkOneOwner', () => {
  test('checkOneOwner accepts increasing epochs, and a reactivation within the same epoch', () => {
    const seen = [acted('a#1/e@1', 1), acted('a#1/e@2', 1), acted('b#1/e@3', 2), acted('a#1/e@4', 5)];
    expect(checkOneOwner(history(...seen))).toEqual([]);
  });

  test('checkOneOwner ignores entities that have no epochs', () => {
    expect(checkOneOwner(history(acted('a#1/e@1'), acted('b#1/e@2'), acted('a#1/e@1')))).toEqual([]);
  });

  test.each([
    ['two nodes act in one epoch', acted('b#1/e@2', 3)],
    ['two processes of one node act in one epoch', acted('a#2/e@2', 3)],
    ['an owner acts under a stale epoch', acted('b#1/e@2', 2)],
  ])('checkOneOwner reports a violation when %s', (_, next) => {
    expect(checkOneOwner(history(acted('a#1/e@1', 3), next))).toEqual([
      {
        promise: 'G4',
        text: expect.stringMatching(/acted in epoch \d at 1 ms, after a#1.e@1 acted in epoch 3/),
      },
    ]);
  });
});

describe('checkOneOwner with evictions', () => {
  const evicted = (leaseLeftMs: number): Observation => ({ kind: 'evicted', process, leaseLeftMs });

  test('checkOneOwner accepts the eviction of a node whose lease has expired', () => {
    expect(checkOneOwner(history(evicted(0)))).toEqual([]);
  });

  test('checkOneOwner reports a node that was evicted before its lease expired', () => {
    expect(texts(checkOneOwner(history(evicted(12.5))))).toEqual([
      'a#1 was evicted at 0 ms, 13 ms before its lease expired.',
    ]);
  });
});

test('checkLocksEnd reports a lock that is still claimed after all callers have finished', () => {
  const left = (claims: number): Observation => ({ kind: 'locks-left', process, claims });
  expect(checkLocksEnd(history(left(0)))).toEqual([]);
  expect(checkLocksEnd(history(left(2)))).toHaveLength(1);
});

describe('checkMinorityStops', () => {
  const cut: Fault = { kind: 'partition', atMs: 1_000, forMs: 5_000, groups: [['a'], ['b', 'c']] };
  const at = (atMs: number, life: string): Recorded => ({ ...acted(life, 1), atMs });
  const check = (...seen: readonly Recorded[]) =>
    checkMinorityStops(seen, { faults: [cut] }, { leaseMs: 1_000 });

  test('checkMinorityStops accepts a partition in which one side stops acting within a lease', () => {
    expect(check(at(500, 'a#1/e@1'), at(1_900, 'a#1/e@1'), at(4_000, 'b#1/e@2'))).toEqual([]);
    expect(check(at(4_000, 'b#1/e@2'), at(6_100, 'a#1/e@3'))).toEqual([]);
  });

  test('checkMinorityStops reports a partition in which both sides act after the lease has expired', () => {
    expect(texts(check(at(4_000, 'b#1/e@2'), at(4_100, 'a#1/e@1')))).toEqual([
      'Both sides of the partition that started at 1000 ms own entities: b#1/e@2 at 4000 ms, a#1/e@1 at 4100 ms.',
    ]);
  });
});

describe('checkSettles', () => {
  test('checkSettles accepts a reply, a timely error, and an ask whose caller crashed', () => {
    expect(
      checkSettles(
        history(
          ...[sent(1, 'ask'), asked(1), received(1), settled(1)],
          ...[asked(2), settled(2, { how: 'error', clockMs: 104 })],
          ...[asked(3), crashed(process)],
        ),
      ),
    ).toEqual([]);
  });

  test('checkSettles allows for the time during which the caller was paused', () => {
    expect(checkSettles(history(asked(1), settled(1, { how: 'error', clockMs: 400, heldMs: 300 })))).toEqual(
      [],
    );
  });

  test.each([
    ['never', [asked(1)], /never settled/],
    ['late', [asked(1), settled(1, { how: 'error', clockMs: 110 })], /10\.0 ms after its deadline/],
    ['twice', [asked(1), received(1), settled(1), settled(1)], /twice/],
    ['with a reply although it was never received', [asked(1), settled(1)], /was never received/],
  ])('checkSettles reports an ask that settles %s', (_, seen, text) => {
    expect(checkSettles(history(...seen))).toEqual([{ promise: 'G5', text: expect.stringMatching(text) }]);
  });

  test('checkSettles reports a stream that hangs', () => {
    expect(texts(checkSettles(history(opened(1, 3), item(1, 1))))).toEqual([
      'Stream 1 of a#1 never settled.',
    ]);
  });

  test.each([
    ['its consumer gives up', 'aborted', []],
    ['its own node leaves', 'error', [{ kind: 'process-leaving', process } as const]],
  ] as const)('checkSettles accepts a resumable stream that ends early because %s', (_, how, before) => {
    const followed: Observation = { ...opened(1, 3), isFollowed: true } as Observation;
    expect(checkSettles(history(followed, ...before, settled(1, { how })))).toEqual([]);
  });

  test('checkSettles reports a resumable stream that fails', () => {
    const followed: Observation = { ...opened(1, 3), isFollowed: true } as Observation;
    const failed = settled(1, { how: 'error', code: 'ACTOR_SHARD_MOVING' });
    expect(texts(checkSettles(history(followed, failed)))).toEqual([
      'Stream 1 of a#1 should have resumed, but failed with ACTOR_SHARD_MOVING.',
    ]);
  });
});

describe('checkDeathWatch', () => {
  const watcher = 'a#1/watcher@1';
  const watched = (watch = 1, isMember = true): Observation => ({
    kind: 'watched',
    watch,
    watcher,
    isMember,
    target: by,
  });
  const told = (watch = 1): Observation => ({ kind: 'terminated', watch, watcher, address: 'b/worker' });
  const ended: Observation = { kind: 'ended', life: by };
  const unwatched: Observation = { kind: 'unwatched', watch: 1 };
  const lost: Observation = { kind: 'node-lost', process, nodeId: 'b', why: 'unreachable' };
  const rest: Observation[] = [{ kind: 'calm' }, { kind: 'at-rest' }];

  test.each([
    ['a target that stops', [watched(), ended, told(), ...rest]],
    ['a target whose process crashes', [watched(), crashed('b#1'), told(), ...rest]],
    ['a target whose node is lost', [watched(), lost, told(), ...rest]],
    ['a target that had already stopped', [ended, watched(), told(), ...rest]],
    ['a target on a node that is not a member', [watched(1, false), told(), ...rest]],
    ['a target that keeps running', [watched(), ...rest]],
    ['a target that stops after unwatch', [watched(), unwatched, ended, ...rest]],
    ['a watcher that has crashed', [watched(), crashed(process), ended, ...rest]],
    ['a target that stops in the final shutdown', [watched(), ...rest, ended]],
  ])('checkDeathWatch accepts a correct history with %s', (_, seen) => {
    expect(checkDeathWatch(history(...seen))).toEqual([]);
  });

  test.each([
    ['is missing after a stop', [watched(), ended, ...rest], /never notified/],
    ['is missing after a crash', [watched(), crashed('b#1'), ...rest], /never notified/],
    ['twice', [watched(), ended, told(), told(), ...rest], /notified twice/],
    ['arrives after unwatch', [watched(), unwatched, ended, told(), ...rest], /after unwatch/],
    ['arrives without a watch', [ended, told(0), ...rest], /no open watch/],
    ['arrives without a cause', [watched(), told(), ...rest], /still running and reachable/],
  ])('checkDeathWatch reports a wrong termination notice (%s)', (_, seen, text) => {
    expect(checkDeathWatch(history(...seen))).toEqual([{ promise: 'G6', text: expect.stringMatching(text) }]);
  });

  test('checkDeathWatch does not require a termination notice while a node involved in the watch is still shutting down', () => {
    const leaving: Observation = { kind: 'process-leaving', process };
    const seen = history(leaving, watched(), unwatched);
    expect(checkDeathWatch(seen.map((one, index) => ({ ...one, atMs: index * 3_000 })))).toEqual([]);
  });

  test("checkDeathWatch reports a watcher that was still not notified several seconds after the watched actor's node was lost", () => {
    const seen = history(watched(), lost, unwatched, ...rest);
    const late = seen.map((one) => (one.kind === 'unwatched' ? { ...one, atMs: 5_000 } : one));
    expect(checkDeathWatch(seen)).toEqual([]);
    expect(texts(checkDeathWatch(late))).toEqual([expect.stringMatching(/not notified in time/)]);
  });
});

describe('checkHeals', () => {
  const metadata = { zone: 'x' };
  const member = (nodeId: string, incarnation: number, status: 'alive' | 'suspect' = 'alive') => ({
    nodeId,
    incarnation,
    status,
    metadata: {},
  });
  const view = (nodeId: string, members = [member('a', 1), member('b', 2)]) => ({
    nodeId,
    status: 'running' as const,
    incarnation: nodeId === 'a' ? 1 : 2,
    metadata: {},
    members,
  });

  test('checkHeals accepts views in which all running nodes see each other', () => {
    expect(checkHeals([view('a'), view('b')], [])).toEqual([]);
  });

  test.each([
    ['a running node is missing from a view', [view('a'), view('b', [member('b', 2)])]],
    [
      'a running node is still suspected',
      [view('a'), view('b', [member('a', 1, 'suspect'), member('b', 2)])],
    ],
    ['a view has an old incarnation', [view('a'), view('b', [member('a', 0), member('b', 2)])]],
    ['a view includes a dead node', [view('a'), view('b', [member('a', 1), member('b', 2), member('c', 3)])]],
    [
      'a view has stale metadata',
      [{ ...view('a', [{ ...member('a', 1), metadata }, member('b', 2)]), metadata }, view('b')],
    ],
    ['a node is still joining', [view('a'), { ...view('b'), status: 'joining' as const }]],
  ])('checkHeals reports a violation when %s', (_, views) => {
    expect(checkHeals(views, [])).toEqual([{ promise: 'G7', text: expect.stringMatching(/^b is /) }]);
  });

  test('checkHeals reports an ask that fails after the cluster has healed', () => {
    const seen = history(asked(1, 100, true), settled(1, { how: 'error', code: 'ACTOR_NO_ROUTE' }));
    expect(texts(checkHeals([], seen))).toEqual([
      'Ask 1 of a#1 failed with ACTOR_NO_ROUTE after the cluster had healed.',
    ]);
  });
});

describe('checkAccounted', () => {
  test.each([
    ['is processed', [received(1), processed(1)]],
    ['is a dead letter', [letter(1, false)]],
    ['is reported as unknown', [letter(1, true)]],
    ['ran, and is reported as unknown', [received(1), processed(1), letter(1, true)]],
    ['is settled with an error', [asked(1), settled(1, { how: 'error', outcome: 'unknown' })]],
    ['was lost when its receiver crashed', [received(1), crashed('b#1')]],
    ['was lost when its sender crashed', [crashed('a#1')]],
  ])('checkAccounted accepts a message that %s', (_, seen) => {
    expect(checkAccounted(history(sent(1), ...seen))).toEqual([]);
  });

  test.each([
    ['vanishes', [], /vanished without being processed or reported/],
    ['vanishes while an unrelated node crashes', [crashed('c#1')], /vanished/],
    ['starts but does not finish', [received(1)], /did not finish/],
    [
      'ran, and is a dead letter',
      [received(1), processed(1), letter(1, false)],
      /reported as lost: no-route/,
    ],
    [
      'ran, but was reported to its sender as not run',
      [received(1), processed(1), settled(1, { how: 'error', code: 'ACTOR_TERMINATED', outcome: 'none' })],
      /ACTOR_TERMINATED to its sender/,
    ],
    ['is a dead letter twice', [letter(1, false), letter(1, false)], /more than once/],
  ])('checkAccounted reports a message that %s', (_, seen, text) => {
    expect(checkAccounted(history(sent(1), ...seen))).toEqual([
      { promise: 'G8', text: expect.stringMatching(text) },
    ]);
  });

  test.each([
    ['accepts it if its write was rejected', { state: 'r', value: null }, 0],
    ['reports it if a reply shows its value', { state: 'r', value: 1 }, 1],
    ['reports it if the entity has no store', { state: 'a#1/r@1', value: null }, 1],
  ])('for a call that ran and had the outcome none, checkAccounted %s', (_, reply, count) => {
    const seen = history(
      sent(1),
      { kind: 'called', id: 1, f: 'put', entity: 'r', value: 1 },
      received(1),
      processed(1),
      settled(1, { how: 'error', code: 'ACTOR_NO_QUORUM', outcome: 'none' }),
      { kind: 'answered', id: 2, ...reply },
    );
    expect(checkAccounted(seen)).toHaveLength(count);
  });

  const stats = (sum: readonly [number, number, number, number]) => {
    const [all, done, deadLettered, reportedUnknown] = sum;
    return new Map([['a#1', { sent: all, processed: done, deadLettered, reportedUnknown }]]);
  };

  test('checkCounters reports message counters that do not add up', () => {
    expect(checkCounters(stats([6, 3, 2, 1]), false)).toEqual([]);
    expect(checkCounters(stats([6, 4, 2, 3]), false)).toEqual([]);
    expect(checkCounters(stats([6, 3, 2, 0]), true)).toEqual([]);
    expect(texts(checkCounters(stats([6, 3, 2, 0]), false))).toEqual([
      expect.stringMatching(/1 messages vanished/),
    ]);
    expect(texts(checkCounters(stats([6, 4, 3, 0]), true))).toEqual([expect.stringMatching(/counted twice/)]);
  });
});

test('checkHistory runs all checks on a history', () => {
  const seen = history(sent(1), sent(2), received(2), received(1), received(1), asked(3));
  expect(new Set(checkHistory(seen).map(({ promise }) => promise))).toEqual(
    new Set(['G1', 'G2', 'G5', 'G8']),
  );
});
