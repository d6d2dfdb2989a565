import { describe, expect, test } from 'vitest';
import { KeepMajority } from '../../src/clustering/ownership/keep-majority.ts';

/** Returns a tracker whose stable view consists of these members. */
function settled(...members: readonly string[]): KeepMajority {
  const majority = new KeepMajority(1_000);
  majority.recordMembers(members, 0);
  majority.adoptMembersIfStable(1_000);
  return majority;
}

describe('keep-majority', () => {
  test('the side of a partition with a majority of the previous members keeps running', () => {
    const [most, few] = [settled('a', 'b', 'c'), settled('a', 'b', 'c')];
    most.recordMembers(['a', 'b'], 2_000);
    few.recordMembers(['c'], 2_000);
    expect([most.hasMajority, few.hasMajority]).toEqual([true, false]);
  });

  test('in an even split, the side with the lowest node id keeps running', () => {
    const [low, high] = [settled('a', 'b', 'c', 'd'), settled('a', 'b', 'c', 'd')];
    low.recordMembers(['a', 'd'], 2_000);
    high.recordMembers(['b', 'c'], 2_000);
    expect([low.hasMajority, high.hasMajority]).toEqual([true, false]);
  });

  test('after a cluster shrinks, the required majority is lowered only after the smaller member list has been stable for a while', () => {
    const majority = settled('a', 'b', 'c', 'd', 'e');
    majority.recordMembers(['a', 'b', 'c'], 2_000);
    majority.recordMembers(['a', 'b'], 2_900);
    expect(majority.hasMajority).toBe(false);
    majority.recordMembers(['a', 'b', 'c'], 3_000);
    majority.recordMembers(['a', 'b'], 4_000);
    expect(majority.hasMajority).toBe(true);
  });

  test('the minority side of a partition never starts to count itself as a majority, however long the partition lasts', () => {
    const majority = settled('a', 'b', 'c');
    majority.recordMembers(['c'], 2_000);
    majority.adoptMembersIfStable(100_000);
    expect(majority.hasMajority).toBe(false);
  });

  test('repeated reports of an unchanged member list do not restart the wait for the list to be stable', () => {
    const majority = settled('a', 'b');
    for (let nowMs = 2_000; nowMs < 9_000; nowMs += 500)
      majority.recordMembers(['a', 'b', 'c', 'd', 'e'], nowMs);
    majority.recordMembers(['a', 'b'], 10_000);
    expect(majority.hasMajority).toBe(false);
  });

  test('a minority resumes once enough new nodes have joined and stayed', () => {
    const majority = settled('a', 'b', 'c', 'd', 'e');
    majority.recordMembers(['d', 'e'], 2_000);
    majority.recordMembers(['d', 'e', 'f'], 3_000);
    majority.adoptMembersIfStable(90_000);
    expect(majority.hasMajority).toBe(false);
    majority.recordMembers(['d', 'e', 'f', 'g'], 90_000);
    expect(majority.hasMajority).toBe(false);
    majority.adoptMembersIfStable(91_000);
    expect(majority.hasMajority).toBe(true);
  });

  test('nodes that left gracefully do not count towards the majority', () => {
    const majority = settled('a', 'b', 'c');
    majority.recordLeave('a');
    majority.recordLeave('b');
    majority.recordMembers(['c'], 2_000);
    expect(majority.hasMajority).toBe(true);
  });
});
