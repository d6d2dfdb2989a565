// Tests the choice of the next membership change. Members are written as `1 2 3x (4 5?)`, with observers in
// parentheses. The marks are: x lost, ~ briefly unresponsive, ? lagging, ! removed, > stopping, o a permanent
// observer, i impaired, * the leader (1 by default).
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { changed, configuration, leaveJoint, type Configuration } from '../src/core/index.ts';
import { needsVoterChange, nextMembershipChange, type MemberHealth } from '../src/members/autopilot.ts';

const replaceAfterMs = 60_000;

const healthByMark: Readonly<Record<string, MemberHealth>> = {
  '': { isCaughtUp: true },
  '*': { isCaughtUp: true },
  x: { isCaughtUp: true, silentMs: replaceAfterMs },
  '~': { isCaughtUp: true, silentMs: replaceAfterMs - 1 },
  '?': { isCaughtUp: false },
  '!': { isCaughtUp: true, isRemoved: true },
  '>': { isCaughtUp: true, isStopping: true },
  i: { isCaughtUp: true, isImpaired: true },
  o: { isCaughtUp: true, isPermanentObserver: true },
};

interface Cluster {
  readonly members: Configuration;
  readonly marks: ReadonlyMap<number, string>;
  readonly leader: number;
  readonly votersMax: number;
  /** One letter for the zone of each member, or `-` if it names none. */
  readonly zones?: string;
}

function parse(text: string, votersMax = 5): Cluster {
  const marks = new Map<number, string>();
  const [voters = [], learners = []] = text.split('(').map((half) =>
    [...half.matchAll(/(\d)(\D?)/g)].map(([, id, mark = '']) => {
      marks.set(Number(id), mark.replace(/[ )]/, ''));
      return Number(id);
    }),
  );
  const [leader = 1] = [...marks].find(([, mark]) => mark === '*') ?? [];
  return { members: configuration(voters, learners), marks, leader, votersMax };
}

const format = ({ voters, learners }: Configuration): string =>
  `${voters.join(' ')}${learners.length > 0 ? ` (${learners.join(' ')})` : ''}`;

/** Yields each successive change as its joint configuration and its resulting configuration. */
function* changeSequence({
  members,
  marks,
  leader: self,
  votersMax,
  zones = '',
}: Cluster): Iterable<readonly [Configuration, Configuration]> {
  const zoneOf = (id: number): string | undefined => (zones[id - 1] === '-' ? undefined : zones[id - 1]);
  const healthOf = (id: number): MemberHealth => healthByMark[marks.get(id) ?? ''] ?? { isCaughtUp: false };
  for (let configuration = members; ;) {
    const change = nextMembershipChange({ configuration, self, healthOf, zoneOf, votersMax, replaceAfterMs });
    if (change === undefined) return;
    const joint = changed(configuration, change);
    configuration = leaveJoint(joint);
    yield [joint, configuration];
  }
}

const steps = (cluster: Cluster): readonly string[] =>
  [...changeSequence(cluster)].map(([, next]) => format(next));

describe('the membership autopilot', () => {
  test.for([
    [
      'replaces a lost voter with an observer, then removes the lost member',
      '1 2 3x (4)',
      ['1 2 4 (3)', '1 2 4'],
    ],
    [
      'replaces one lost voter at a time',
      '1 2 3 4x 5x (6 7)',
      ['1 2 3 4 6 (5 7)', '1 2 3 6 7 (4)', '1 2 3 6 7'],
    ],
    [
      'promotes no more observers than fault tolerance requires',
      '1 2 3x (4 5)',
      ['1 2 4 (3 5)', '1 2 4 (5)'],
    ],
    ['does not replace a voter that is only briefly unresponsive', '1 2 3~ (4)', []],
    ['does not promote an observer whose log is lagging', '1 2 3x (4?)', []],
    ['never promotes an unresponsive observer', '1 2 (3~)', []],
    ['keeps a lost voter that no observer can replace, because it may return', '1 2 3x', []],
    ['keeps five voters when one is lost, because three would tolerate no more failures', '1 2 3 4 5x', []],
    ['shrinks from five voters to three when two are lost', '1 2 3 4x 5x', ['1 2 3 (4 5)', '1 2 3']],
    ['makes no change without a quorum', '1 2x 3x (4 5)', []],
    ['moves the vote of a stopping node to an observer', '1 2 3> (4)', ['1 2 4 (3)', '1 2 4']],
    [
      'moves the votes of a stopping majority to observers, one at a time',
      '1> 2> 3 (4 5)',
      ['1 3 4 (2 5)', '3 4 5 (1)', '3 4 5'],
    ],
    ['keeps a stopping node as a voter when no observer can replace it', '1 2 3>', []],
    ['never promotes a stopping observer', '1 2 3x (4>)', ['1 2 3']],
    [
      'moves the vote of an impaired node to an observer, and keeps it as a member',
      '1 2 3i (4)',
      ['1 2 4 (3)'],
    ],
    ['keeps an impaired node as a voter when no observer can replace it', '1 2 3i', []],
    ['never promotes an impaired observer', '1 2 3 (4i 5)', []],
    ['removes a lost observer', '1 2 3 (4x 5)', ['1 2 3 (5)']],
  ] as const)('%s', ([, members, expected]) => {
    expect(steps(parse(members))).toEqual(expected);
  });

  test.for([
    ['1 (2)', 5, []],
    ['1 (2 3)', 5, ['1 2 3']],
    ['1 2 (3)', 5, ['1 2 3']],
    ['1 2 3 (4)', 5, []],
    ['1 2 3 (4 5 6)', 5, ['1 2 3 4 5 (6)']],
    ['1 2 3 (4 5 6 7 8)', 7, ['1 2 3 4 5 6 7 (8)']],
    ['1 2 3 (4 5)', 3, []],
    ['1 (2 3)', 1, []],
    ['1 2 3 4', 5, ['1 2 3 (4)']],
    ['1 2~ 3 4', 5, ['1 3 4 (2)']],
    ['1 2 3 4*', 5, ['1 2 4 (3)']],
    ['1 2 3 4 5', 3, ['1 2 3 (4 5)']],
    ['1 2 3', 1, ['1 (2 3)']],
  ] as const)(
    'the group "%s" (learners in parentheses) ends up with an odd number of voters when votersMax is %i',
    ([members, votersMax, expected]) => {
      expect(steps(parse(members, votersMax))).toEqual(expected);
    },
  );

  test.for([
    ['1 2 3! (4)', ['1 2 4']],
    ['1 2 3!', ['1 2']],
    ['1 2 3 (4!)', ['1 2 3']],
    ['1! 2 3', ['2 3']],
    ['1! (2)', ['2']],
    ['1!', []],
  ] as const)('removes departing members as long as one voter remains: %s', ([members, expected]) => {
    expect(steps(parse(members))).toEqual(expected);
  });

  test.for([
    ['is not promoted to a free slot', '1 2 3 (4o 5o)', []],
    ['does not replace a lost or stopping voter', '1 2> 3x (4o)', []],
    ['does not replace a leaving voter', '1 2 3! (4o)', ['1 2 (4)']],
    ['does not replace the last voter', '1! (2o)', []],
    ['hands its vote to a learner', '1 2 3o (4)', ['1 2 4 (3)']],
    ['hands over the only vote', '1o (2)', ['2 (1)']],
    ['gives up its vote if three voters remain', '1 2 3 4 5o', ['1 2 3 (4 5)']],
    ['keeps its vote as one of three voters', '1 2 3o', []],
    ['keeps its vote until three other nodes can vote', '1 2o (3)', ['1 2 3']],
    ['keeps its vote while other voters are lost', '1 2o 3o 4x 5x', ['1 2 3 (4 5)', '1 2 3']],
  ] as const)('a permanent observer %s', ([, members, expected]) => {
    expect(steps(parse(members))).toEqual(expected);
  });

  test('proposes no change while the configuration is joint', () => {
    const cluster = parse('1 2 3 4x 5x (6 7)');
    const [first] = changeSequence(cluster);
    expect(steps({ ...cluster, members: first?.[0] ?? cluster.members })).toEqual([]);
  });
});

test.for([
  ['1', false],
  ['1 (2)', false],
  ['1 (2 3)', true],
  ['1 2 3 (4)', false],
  ['1 2 3~', false],
  ['1 2 3~ (4)', true],
  ['1 2 3~ (4?)', false],
  ['1 2 3 4~ 5~', true],
  ['1 2 3> (4)', true],
  ['1 2 3 (4~)', false],
] as const)(
  'needsVoterChange() tells whether other voters would improve fault tolerance (group "%s": %s)',
  ([members, expected]) => {
    const { members: configuration, marks, leader: self, votersMax } = parse(members);
    const healthOf = (id: number): MemberHealth => healthByMark[marks.get(id) ?? ''] ?? { isCaughtUp: false };
    expect(needsVoterChange({ configuration, self, healthOf, votersMax })).toBe(expected);
  },
);

describe('the membership autopilot, for any member health', () => {
  const member = fc.tuple(fc.boolean(), fc.constantFrom('', '', '', 'x', '~', '?', '!', '>', 'o'));
  const clusters: fc.Arbitrary<Cluster> = fc
    .tuple(fc.array(member, { maxLength: 8 }), fc.constantFrom(1, 3, 5, 7))
    .map(([others, votersMax]) => {
      const ids = others.map(([isVoter, mark], at) => ({ id: at + 2, isVoter, mark }));
      const voters = [1, ...ids.filter(({ isVoter }) => isVoter).map(({ id }) => id)];
      const learners = ids.filter(({ isVoter }) => !isVoter).map(({ id }) => id);
      const marks = new Map(ids.map(({ id, mark }) => [id, mark]));
      return { members: configuration(voters, learners), marks, leader: 1, votersMax };
    });

  /** Returns how many more voter failures the group can tolerate. */
  const faultTolerance = (voters: readonly number[], { marks }: Cluster, gone: readonly string[]): number =>
    voters.filter((id) => !gone.includes(marks.get(id) ?? '')).length - Math.floor(voters.length / 2) - 1;

  test('the healthy members form a quorum before, during and after each change', () => {
    fc.assert(
      fc.property(clusters, (cluster) => {
        for (const [{ voters, outgoing }] of changeSequence(cluster))
          for (const half of [voters, outgoing])
            expect(faultTolerance(half, cluster, ['x', '~'])).toBeGreaterThanOrEqual(0);
      }),
    );
  });

  test('no change reduces fault tolerance or shrinks three or more voters below three', () => {
    fc.assert(
      fc.property(clusters, (cluster) => {
        for (const [{ voters, outgoing }] of changeSequence(cluster)) {
          const before = outgoing.filter((id) => cluster.marks.get(id) !== '!');
          expect(voters.length).toBeGreaterThanOrEqual(Math.min(before.length, cluster.votersMax, 3));
          expect(voters.length).toBeLessThanOrEqual(Math.max(before.length, cluster.votersMax));
          const isAllowed = before.length % 2 === 1 && before.length <= cluster.votersMax;
          const hasObserver = before.some((id) => cluster.marks.get(id) === 'o');
          if (isAllowed && !hasObserver)
            expect(faultTolerance(voters, cluster, ['x', '>'])).toBeGreaterThanOrEqual(
              faultTolerance(before, cluster, ['x', '>']),
            );
        }
      }),
      { examples: [[parse('1 2> 3 4> 5')]] },
    );
  });

  test('no change promotes a permanent observer, whatever the zones', () => {
    fc.assert(
      fc.property(clusters, fc.stringMatching(/^[abc]{9}$/), (cluster, zones) => {
        for (const [{ voters, outgoing }] of changeSequence({ ...cluster, zones }))
          expect(voters.filter((id) => cluster.marks.get(id) === 'o' && !outgoing.includes(id))).toEqual([]);
      }),
    );
  });

  test('the changes converge, and no member is promoted or demoted twice', () => {
    fc.assert(
      fc.property(clusters, (cluster) => {
        const moves = new Map<number, string[]>();
        for (const [{ voters, outgoing }] of changeSequence(cluster))
          for (const id of [...voters, ...outgoing])
            if (!voters.includes(id) || !outgoing.includes(id))
              moves.set(id, [...(moves.get(id) ?? []), voters.includes(id) ? 'in' : 'out']);
        for (const [id, made] of moves) expect(made, `member ${id}`).toHaveLength(1);
      }),
    );
  });

  test('the autopilot always replaces a lost voter when a healthy non-voting member is available', () => {
    fc.assert(
      fc.property(clusters, (cluster) => {
        const last = [...changeSequence(cluster)].at(-1)?.[1];
        if (last === undefined) return;
        const marked = (ids: readonly number[], mark: string): boolean =>
          ids.some((id) => (cluster.marks.get(id) ?? '') === mark);
        expect(marked(last.voters, 'x') && marked(last.learners, '')).toBe(false);
        expect(marked(last.learners, 'x') || marked([...last.voters, ...last.learners], '!')).toBe(false);
      }),
    );
  });
});

test.each([
  [2, 3],
  [3, 2],
])(
  'an observer replaces voter %i, whose disk is gone, before voter %i, which is stopping',
  (lost, stopping) => {
    const healthOf = (id: number): MemberHealth => ({
      isCaughtUp: true,
      isStopping: id === stopping,
      silentMs: id === lost ? Infinity : undefined,
    });
    const members = configuration([1, 2, 3], [4]);
    expect(
      nextMembershipChange({ configuration: members, self: 1, healthOf, votersMax: 5, replaceAfterMs }),
    ).toMatchObject({
      changes: [
        { kind: 'add-voter', id: 4 },
        { kind: 'add-learner', id: lost },
      ],
    });
  },
);

test.each([
  ['move one at a time, except the leader’s', '1 2 3 (4 5)', 'aaabc', 3, ['1 3 4 (2 5)', '1 4 5 (2 3)']],
  ['go to the zone with the fewest', '1 2 3 4 5 (6 7)', 'aaabbbc', 5, ['1 3 4 5 7 (2 6)']],
  ['stay if they are as even as possible', '1 2 3 4 5 (6)', 'aabbcc', 5, []],
  ['stay while a voter is unresponsive', '1 2 3~ (4)', 'aabc', 3, []],
  ['don’t go to a lagging observer', '1 2 3 (4?)', 'aabc', 3, []],
  ['don’t go to a member without a zone', '1 2 3 (4)', 'aaa-', 3, []],
  ['stay with members without a zone', '1 2 3 (4)', '---a', 3, []],
])('across zones, votes %s', (_, members, zones, votersMax, expected) => {
  expect(steps({ ...parse(members, votersMax), zones })).toEqual(expected);
});
