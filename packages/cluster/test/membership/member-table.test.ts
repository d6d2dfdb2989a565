import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Member, MembershipEvent } from '@actor/core';
import { isDeadOrLeft, MemberTable } from '../../src/clustering/membership/member-table.ts';

function record(nodeId: string, changes: Partial<Member> = {}): Member {
  const address = { host: nodeId, port: 1 };
  return { nodeId, incarnation: 1, version: 0, address, status: 'alive', metadata: {}, ...changes };
}
const table = (membersMax = 100): MemberTable => new MemberTable(record('me'), { membersMax });
const kinds = (events: readonly MembershipEvent[]): string[] => events.map((event) => event.kind);

describe('merging a record', () => {
  test('a record of an unknown node adds a member and emits member-up once', () => {
    const members = table();
    expect(kinds(members.merge(record('a')))).toEqual(['member-up']);
    expect(members.merge(record('a'))).toEqual([]);
    expect(members.liveMembers().map((member) => member.nodeId)).toEqual(['a', 'me']);
  });

  test('a dead record of an unknown node is stored as a tombstone, without an event', () => {
    const members = table();
    expect(members.merge(record('a', { status: 'dead' }))).toEqual([]);
    expect(members.merge(record('a', { version: 7 }))).toEqual([]);
    expect(members.liveMembers()).toHaveLength(1);
  });

  test('a record with a lower incarnation is ignored', () => {
    const members = table();
    members.merge(record('a', { incarnation: 5 }));
    expect(members.merge(record('a', { incarnation: 4, version: 99 }))).toEqual([]);
  });

  test('a newer record of a member updates the metadata, but cannot mark the member as suspect', () => {
    const members = table();
    members.merge(record('a'));
    const changed = record('a', { version: 1, metadata: { zone: 'b' }, status: 'suspect' });
    expect(kinds(members.merge(changed))).toEqual(['member-updated']);
    expect(members.get('a')).toMatchObject({ status: 'alive', metadata: { zone: 'b' } });
    expect(members.merge(record('a', { version: 1, metadata: {} }))).toEqual([]);
  });

  test('a member that is reported as both dead and left emits only one event', () => {
    const members = table();
    members.merge(record('a'));
    expect(kinds(members.merge(record('a', { status: 'dead' })))).toEqual(['member-dead']);
    expect(members.merge(record('a', { status: 'left' }))).toEqual([]);
    expect(members.get('a')?.status).toBe('left');
    expect(members.merge(record('a', { status: 'dead' }))).toEqual([]);
    expect(members.get('a')?.status).toBe('left');
  });

  test('when two nodes claim the same address, a record of the older node is stored as dead', () => {
    const members = table();
    members.merge(record('new', { incarnation: 9, address: { host: 'x', port: 1 } }));
    expect(members.merge(record('old', { incarnation: 3, address: { host: 'x', port: 1 } }))).toEqual([]);
    expect(members.get('old')?.status).toBe('dead');
  });

  test('a member is reported as replaced when a record says that its newer incarnation has left', () => {
    const members = table();
    members.merge(record('a'));
    const events = members.merge(record('a', { incarnation: 2, status: 'left' }));
    expect(events).toMatchObject([{ kind: 'member-dead', reason: 'replaced', member: { incarnation: 1 } }]);
  });
});

test('live() returns the same array until the member table changes', () => {
  const members = table();
  members.merge(record('a'));
  const before = members.liveMembers();
  members.merge(record('a'));
  expect(members.liveMembers()).toBe(before);
  members.markSuspect('a');
  expect(members.liveMembers()).not.toBe(before);
});

test('the member table keeps at most membersMax tombstones, and evicts the oldest', () => {
  const members = table(3);
  for (const id of 'abcde') members.merge(record(id, { status: 'dead' }));
  expect(members.tombstones().map((member) => member.nodeId)).toEqual(['c', 'd', 'e']);
});

test('the table digest changes with a member’s version, but not with a suspicion', () => {
  const members = table();
  members.merge(record('a'));
  const before = members.digest();
  members.markSuspect('a');
  expect(members.digest()).toBe(before);
  members.merge(record('a', { version: 1 }));
  expect(members.digest()).not.toBe(before);
});

const records = fc.array(
  fc
    .record({
      nodeId: fc.constantFrom('a', 'b', 'c'),
      incarnation: fc.integer({ min: 1, max: 3 }),
      version: fc.nat(2),
      status: fc.constantFrom('alive' as const, 'suspect' as const, 'left' as const, 'dead' as const),
    })
    .map(({ nodeId, ...changes }) => record(nodeId, changes)),
  { maxLength: 20 },
);

test('two member tables converge when they merge the same records in any order', () => {
  fc.assert(
    fc.property(
      records.chain((all) => fc.tuple(fc.constant(all), fc.shuffledSubarray(all, { minLength: all.length }))),
      ([one, other]) => {
        const [left, right] = [table(), table()];
        for (const each of one) left.merge(each);
        for (const each of other) right.merge(each);
        const incarnations = (members: MemberTable) =>
          ['a', 'b', 'c'].map((id) => {
            const member = members.get(id);
            return member === undefined ? undefined : [member.incarnation, isDeadOrLeft(member)];
          });
        expect(incarnations(left)).toEqual(incarnations(right));
        expect(left.digest()).toBe(right.digest());
      },
    ),
  );
});

test('for any sequence of records, an incarnation is reported as up at most once, and has no events after it is gone', () => {
  fc.assert(
    fc.property(records, (all) => {
      const members = table();
      const seen = new Map<string, string>();
      for (const event of all.flatMap((each) => members.merge(each))) {
        if (event.kind === 'declared-dead') continue;
        const key = `${event.member.nodeId}/${event.member.incarnation}`;
        const before = seen.get(key);
        if (event.kind === 'member-up') expect(before).toBeUndefined();
        else expect(before).toBe('live');
        seen.set(key, event.kind === 'member-dead' || event.kind === 'member-left' ? 'over' : 'live');
      }
    }),
  );
});
