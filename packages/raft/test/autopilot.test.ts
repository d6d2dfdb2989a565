// Members are written as `1 2 3x (4 5?)`: observers in brackets; x lost, ~ silent for a moment, ? behind with the log, ! taken
// out, > about to stop, * the leader, which is 1 where nobody else is.
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { changed, configuration, leaveJoint, type Configuration } from '../src/core/index.ts';
import { awaitsVoters, nextChange, type MemberSight } from '../src/members/autopilot.ts';

const replaceAfterMs = 60_000;

const sights: Readonly<Record<string, MemberSight>> = {
  '': { isCaughtUp: true },
  '*': { isCaughtUp: true },
  x: { isCaughtUp: true, silentMs: replaceAfterMs },
  '~': { isCaughtUp: true, silentMs: replaceAfterMs - 1 },
  '?': { isCaughtUp: false },
  '!': { isCaughtUp: true, isRemoved: true },
  '>': { isCaughtUp: true, isStopping: true },
};

interface Cluster {
  readonly members: Configuration;
  readonly marks: ReadonlyMap<number, string>;
  readonly leader: number;
  readonly votersMax: number;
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

/** One change after the other, each with the configuration that it goes through and the one that it leads to. */
function* course({
  members,
  marks,
  leader: self,
  votersMax,
}: Cluster): Iterable<readonly [Configuration, Configuration]> {
  const see = (id: number): MemberSight => sights[marks.get(id) ?? ''] ?? { isCaughtUp: false };
  for (let configuration = members; ;) {
    const change = nextChange({ configuration, self, see, votersMax, replaceAfterMs });
    if (change === undefined) return;
    const joint = changed(configuration, change);
    configuration = leaveJoint(joint);
    yield [joint, configuration];
  }
}

const steps = (cluster: Cluster): readonly string[] => [...course(cluster)].map(([, next]) => format(next));

describe('the next change of members', () => {
  test.for([
    ['replaces a lost voter by an observer, and then forgets it', '1 2 3x (4)', ['1 2 4 (3)', '1 2 4']],
    [
      'replaces one lost voter at a time',
      '1 2 3 4x 5x (6 7)',
      ['1 2 3 4 6 (5 7)', '1 2 3 6 7 (4)', '1 2 3 6 7'],
    ],
    ['needs no more voters than survive as many losses', '1 2 3x (4 5)', ['1 2 4 (3 5)', '1 2 4 (5)']],
    ['waits for a voter that is silent for a moment', '1 2 3~ (4)', []],
    ['waits for an observer that lacks some of the log', '1 2 3x (4?)', []],
    ['never promotes an observer that is silent', '1 2 (3~)', []],
    ['keeps a lost voter whom nobody can replace, for it may come back', '1 2 3x', []],
    ['keeps five voters when one is lost: three would survive no more', '1 2 3 4 5x', []],
    ['goes on with three of five voters when two are lost', '1 2 3 4x 5x', ['1 2 3 (4 5)', '1 2 3']],
    ['does nothing without a majority', '1 2x 3x (4 5)', []],
    ['gives the vote of a node that stops to an observer', '1 2 3> (4)', ['1 2 4 (3)', '1 2 4']],
    [
      'gives several, with those that stop as a majority',
      '1> 2> 3 (4 5)',
      ['1 3 4 (2 5)', '3 4 5 (1)', '3 4 5'],
    ],
    ['leaves the vote to a node that stops where nobody can take it', '1 2 3>', []],
    ['never promotes an observer that stops', '1 2 3x (4>)', ['1 2 3']],
    ['forgets a lost observer', '1 2 3 (4x 5)', ['1 2 3 (5)']],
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
  ] as const)('makes the number of voters odd: %s, with at most %i', ([members, votersMax, expected]) => {
    expect(steps(parse(members, votersMax))).toEqual(expected);
  });

  test.for([
    ['1 2 3! (4)', ['1 2 4']],
    ['1 2 3!', ['1 2']],
    ['1 2 3 (4!)', ['1 2 3']],
    ['1! 2 3', ['2 3']],
    ['1! (2)', ['2']],
    ['1!', []],
  ] as const)('takes out who has to go, as long as somebody is left: %s', ([members, expected]) => {
    expect(steps(parse(members))).toEqual(expected);
  });

  test('waits until the one before it is complete', () => {
    const cluster = parse('1 2 3 4x 5x (6 7)');
    const [first] = course(cluster);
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
] as const)('%s waits for other voters: %s', ([members, expected]) => {
  const { members: configuration, marks, leader: self, votersMax } = parse(members);
  const see = (id: number): MemberSight => sights[marks.get(id) ?? ''] ?? { isCaughtUp: false };
  expect(awaitsVoters({ configuration, self, see, votersMax })).toBe(expected);
});

describe('on any sight', () => {
  const member = fc.tuple(fc.boolean(), fc.constantFrom('', '', '', 'x', '~', '?', '!', '>'));
  const clusters = fc
    .tuple(fc.array(member, { maxLength: 8 }), fc.constantFrom(1, 3, 5, 7))
    .map(([others, votersMax]) => {
      const ids = others.map(([isVoter, mark], at) => ({ id: at + 2, isVoter, mark }));
      const voters = [1, ...ids.filter(({ isVoter }) => isVoter).map(({ id }) => id)];
      const learners = ids.filter(({ isVoter }) => !isVoter).map(({ id }) => id);
      const marks = new Map(ids.map(({ id, mark }) => [id, mark]));
      return { members: configuration(voters, learners), marks, leader: 1, votersMax };
    });

  /** How many more of the voters may be lost. */
  const losses = (voters: readonly number[], { marks }: Cluster, gone: readonly string[]): number =>
    voters.filter((id) => !gone.includes(marks.get(id) ?? '')).length - Math.floor(voters.length / 2) - 1;

  test('the members that are well decide alone, before, during and after each change', () => {
    fc.assert(
      fc.property(clusters, (cluster) => {
        for (const [{ voters, outgoing }] of course(cluster))
          for (const half of [voters, outgoing])
            expect(losses(half, cluster, ['x', '~'])).toBeGreaterThanOrEqual(0);
      }),
    );
  });

  test('no change lets the cluster survive fewer losses, or has two disks where there were more', () => {
    fc.assert(
      fc.property(clusters, (cluster) => {
        for (const [{ voters, outgoing }] of course(cluster)) {
          const before = outgoing.filter((id) => cluster.marks.get(id) !== '!');
          expect(voters.length).toBeGreaterThanOrEqual(Math.min(before.length, cluster.votersMax, 3));
          expect(voters.length).toBeLessThanOrEqual(Math.max(before.length, cluster.votersMax));
          const isAllowed = before.length % 2 === 1 && before.length <= cluster.votersMax;
          if (isAllowed)
            expect(losses(voters, cluster, ['x', '>'])).toBeGreaterThanOrEqual(
              losses(before, cluster, ['x', '>']),
            );
        }
      }),
      { examples: [[parse('1 2> 3 4> 5')]] },
    );
  });

  test('the changes come to an end, and move nobody to and fro', () => {
    fc.assert(
      fc.property(clusters, (cluster) => {
        const moves = new Map<number, string[]>();
        for (const [{ voters, outgoing }] of course(cluster))
          for (const id of [...voters, ...outgoing])
            if (!voters.includes(id) || !outgoing.includes(id))
              moves.set(id, [...(moves.get(id) ?? []), voters.includes(id) ? 'in' : 'out']);
        for (const [id, made] of moves) expect(made, `member ${id}`).toHaveLength(1);
      }),
    );
  });

  test('in the end nobody is lost whom an observer could replace', () => {
    fc.assert(
      fc.property(clusters, (cluster) => {
        const last = [...course(cluster)].at(-1)?.[1];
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
    const see = (id: number): MemberSight => ({
      isCaughtUp: true,
      isStopping: id === stopping,
      silentMs: id === lost ? Infinity : undefined,
    });
    const members = configuration([1, 2, 3], [4]);
    expect(nextChange({ configuration: members, self: 1, see, votersMax: 5, replaceAfterMs })).toMatchObject({
      changes: [
        { kind: 'add-voter', id: 4 },
        { kind: 'add-learner', id: lost },
      ],
    });
  },
);
