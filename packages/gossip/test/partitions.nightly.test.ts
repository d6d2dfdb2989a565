// Sweeps the length of a network cut, to cover every order in which the two sides can reach their verdicts.
import { describe, expect, test } from 'vitest';
import { profiles } from '../src/core/index.ts';
import { Group, type Node } from './group.ts';
import { groupOf } from './members.ts';

type Direction = 'both ways' | 'from the first side' | 'to the first side';

const isLiveAt = ({ gossip: { members } }: Node, { identity }: Node): boolean =>
  members
    .list()
    .some(({ nodeId, incarnation }) => nodeId === identity.nodeId && incarnation === identity.incarnation);

/** Cuts and heals the network, restarts each node that is declared dead, and returns those nodes. */
function restartsAfterCut(
  sides: string,
  direction: Direction,
  cutMs: number,
  preset: 'actor' | 'lan',
): string {
  const [first = '', second = ''] = sides.split('|');
  const group = new Group({ seed: cutMs, settings: profiles[preset] });
  const joinMissing = (node: Node): void => {
    for (const other of group.nodes) if (!isLiveAt(node, other)) group.join(node, other);
  };
  for (const id of first + second) joinMissing(group.start(id));
  group.pass(3_000);
  const isFirst = (node: Node): boolean => first.includes(node.identity.nodeId);
  group.passes = (from, to) =>
    isFirst(from) === isFirst(to) ||
    direction === (isFirst(from) ? 'to the first side' : 'from the first side');
  group.pass(cutMs);
  group.passes = () => true;
  const restarted: string[] = [];
  const isWhole = (): boolean =>
    group.nodes.every((node) => group.nodes.every((other) => isLiveAt(node, other)));
  for (let ms = 0; ms < 3_000 || !isWhole(); ms += 250) {
    expect(ms, `the cluster is whole again after a cut of ${cutMs} ms`).toBeLessThan(60_000);
    group.pass(250);
    for (const node of group.nodes) {
      if (node.events.some(({ event }) => event.kind === 'declared-dead')) {
        const { nodeId, incarnation } = node.identity;
        restarted.push(nodeId);
        joinMissing(group.start(nodeId, incarnation + 1));
      } else if (ms % 1_000 === 750) joinMissing(node);
    }
  }
  return restarted.join('');
}

describe.each<Direction>(['both ways', 'from the first side', 'to the first side'])(
  'a cut %s',
  (direction) => {
    function sweep(sides: string, isWrong: (restarted: string) => boolean): string[] {
      const wrong: string[] = [];
      for (const preset of ['actor', 'lan'] as const)
        for (let cutMs = 1_500; cutMs < 40_000; cutMs = Math.round(cutMs * 1.07)) {
          const restarted = restartsAfterCut(sides, direction, cutMs, preset);
          if (isWrong(restarted)) wrong.push(`${restarted} after ${cutMs} ms with the preset ${preset}`);
        }
      return wrong;
    }
    const hasNodeOf = (side: string, restarted: string): boolean =>
      [...side].some((id) => restarted.includes(id));

    test.each(['a|bc', 'ad|bce', 'a|bcd', 'adf|bceg'])('never restarts the larger side of %s', (sides) => {
      expect(sweep(sides, (restarted) => hasNodeOf(sides.split('|')[1] ?? '', restarted))).toEqual([]);
    });

    test.each(['a|b', 'ab|cd'])('restarts at most one side of %s', (sides) => {
      const isWrong = (restarted: string): boolean =>
        sides.split('|').every((side) => hasNodeOf(side, restarted));
      expect(sweep(sides, isWrong)).toEqual([]);
    });
  },
);

const isDeclaredDead = (node: Node): boolean =>
  node.events.some(({ event }) => event.kind === 'declared-dead');
const idsOf = (nodes: readonly Node[]): string => nodes.map(({ identity }) => identity.nodeId).join('');
const membersAt = ({ gossip }: Node): string =>
  gossip.members
    .list()
    .map(({ nodeId }) => nodeId)
    .join('');

test('a node that restarts on the smaller side does not restart the larger side', () => {
  const { group, nodes } = groupOf(...'abcde');
  const isSmall = (node: Node): boolean => 'ab'.includes(node.identity.nodeId);
  group.passes = (from, to) => isSmall(from) === isSmall(to);
  group.pass(2_000);
  const [a] = nodes as [Node];
  const b = group.start('b', 2);
  group.join(b, a);
  group.pass(90_000);
  group.passes = () => true;
  for (const node of nodes.slice(2)) group.join(node, b);
  group.pass(10_000);
  expect(idsOf(group.nodes.filter(isDeclaredDead))).toMatch(/^a?b$/);
});

test('a cluster that is too large to ping every member never restarts its larger side', () => {
  const group = new Group({ settings: profiles.actor });
  const nodes = Array.from({ length: 105 }, (_, index) => group.start(`node-${index + 100}`));
  const [seed] = nodes as [Node];
  for (const node of nodes.slice(1)) group.join(node, seed);
  group.pass(4_000);
  const small = new Set(nodes.slice(0, 50));
  group.passes = (from, to) => small.has(from) === small.has(to);
  group.pass(8_000);
  group.passes = () => true;
  group.pass(4_000);
  expect(nodes.some(isDeclaredDead)).toBe(true);
  expect(idsOf(nodes.filter((node) => !small.has(node) && isDeclaredDead(node)))).toBe('');
});

test('crashed members are declared dead while another member keeps losing its connection', () => {
  for (let seed = 1; seed <= 8; seed += 1) {
    const group = new Group({ seed, settings: profiles.actor });
    const nodes = [...'abcde'].map((id) => group.start(id));
    const [a, b] = nodes as [Node, Node];
    for (const node of nodes.slice(1)) group.join(node, a);
    group.pass(10_000);
    for (const node of nodes.slice(3)) node.isDead = true;
    group.passes = (from, to) => (from !== b && to !== b) || (group.nowMs - 10_000) % 3_000 >= 2_000;
    group.pass(20_000);
    expect(membersAt(a), `seed ${seed}`).toMatch(/^ab?c$/);
  }
});

test('the last of three members declares the other two dead within ten seconds', () => {
  const { group, nodes } = groupOf(...'abc');
  for (const node of nodes.slice(1)) node.isDead = true;
  group.pass(10_000);
  expect(nodes.slice(0, 1).map(membersAt)).toEqual(['a']);
});

test('a member that is busy while another one crashes is not declared dead with it', () => {
  const { group, nodes } = groupOf(...'abc');
  const [a, b, c] = nodes as [Node, Node, Node];
  c.isDead = true;
  group.pass(4_000);
  group.pause(b, 3_000);
  group.pass(20_000);
  expect([a, b].map(membersAt)).toEqual(['ab', 'ab']);
});

test('a node that reaches the cluster through one member does not declare the others dead when one crashes', () => {
  for (let seed = 1; seed <= 4; seed += 1) {
    const group = new Group({ seed, settings: profiles.actor });
    const nodes = [...'abcdefgz'].map((id) => group.start(id));
    const [a, b] = nodes as [Node, Node];
    const z = nodes.at(-1) as Node;
    for (const node of nodes.slice(1)) group.join(node, a);
    group.pass(5_000);
    b.isDead = true;
    group.passes = (from, to) => (from !== z && to !== z) || from === a || to === a;
    group.pass(30_000);
    expect(membersAt(z), `seed ${seed}`).toBe('acdefgz');
  }
});
