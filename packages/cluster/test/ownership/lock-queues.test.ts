import { beforeEach, describe, expect, test } from 'vitest';
import { type LockClaim, lockRequestsMax, LockQueues } from '../../src/clustering/ownership/lock-queues.ts';

let passed: string[];
let queues: LockQueues;
let index: number;
beforeEach(() => {
  passed = [];
  index = 0;
  queues = new LockQueues({ onHolderChanged: (name) => void passed.push(name), onClaimQueued() {} });
});

const claim = (host: number, ticket = 1): LockClaim => ({ host, ticket });
const add = (host: number, ticket?: number, name = 'nightly'): boolean =>
  queues.add(name, claim(host, ticket), (index += 1));
const remove = (host: number, ticket?: number): void =>
  queues.remove('nightly', claim(host, ticket), (index += 1));
const holder = (): string => {
  const held = queues.holderOf('nightly');
  return held === undefined ? 'nobody' : `${held.host}/${held.ticket} by ${held.token}`;
};

describe('a lock', () => {
  test('a lock is granted to its waiters in the order of their requests', () => {
    for (const host of [7, 5, 9]) add(host);
    expect(holder()).toBe('7/1 by 1');
    remove(7);
    expect(holder()).toBe('5/1 by 4');
    remove(5);
    remove(9);
    expect(holder()).toBe('nobody');
    expect(passed).toEqual(['nightly', 'nightly', 'nightly']);
  });

  test('each holder of a lock gets a higher fencing token, even after the lock was free', () => {
    const tokens: number[] = [];
    for (const host of [1, 2, 1]) {
      add(host);
      tokens.push(queues.holderOf('nightly')?.token ?? 0);
      remove(host);
    }
    expect(tokens).toEqual([1, 3, 5]);
  });

  test('a lock keeps its holder when a waiter cancels or a request is duplicated', () => {
    for (const host of [1, 2, 3]) add(host);
    remove(2);
    add(1);
    expect(holder()).toBe('1/1 by 1');
    remove(1);
    expect(holder()).toBe('3/1 by 6');
    expect(passed).toHaveLength(2);
  });

  test('removing a host removes all of its held and waiting lock requests', () => {
    for (const [host, ticket] of [
      [1, 1],
      [1, 2],
      [2, 1],
      [1, 3],
      [3, 1],
    ] as const)
      add(host, ticket);
    queues.removeHost(1, (index += 1));
    expect(holder()).toBe('2/1 by 6');
    remove(2);
    expect(holder()).toBe('3/1 by 7');
  });

  test('locks with different names are independent', () => {
    add(1, 1, 'nightly');
    add(2, 1, 'hourly');
    expect([queues.holderOf('nightly')?.host, queues.holderOf('hourly')?.host]).toEqual([1, 2]);
  });
});

test('lock requests beyond the cluster-wide limit are rejected until another request is removed', () => {
  for (let ticket = 1; ticket <= lockRequestsMax; ticket += 1) expect(add(1, ticket)).toBe(true);
  expect(add(2)).toBe(false);
  expect(add(1, 5)).toBe(true);
  remove(1, 5);
  expect(add(2)).toBe(true);
  queues.removeHost(1, (index += 1));
  expect(holder()).toBe(`2/1 by ${index}`);
  expect(add(1, 1, 'other')).toBe(true);
});

test('lock queues survive a serialize and restore round trip', () => {
  for (const host of [1, 2, 3]) add(host);
  add(2, 1, 'hourly');
  remove(1);
  const copy = new LockQueues({ onHolderChanged: (name) => void passed.push(name), onClaimQueued() {} });
  passed = [];
  copy.restore(JSON.parse(JSON.stringify(queues.serialize())) as ReturnType<LockQueues['serialize']>);
  expect(copy.serialize()).toEqual(queues.serialize());
  expect(copy.holderOf('nightly')).toEqual(queues.holderOf('nightly'));
  expect(passed).toEqual(['nightly', 'hourly']);
});
