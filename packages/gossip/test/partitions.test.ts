// Sweeps the length of a network cut, to cover every order in which the two sides can reach their verdicts.
import { describe, expect, test } from 'vitest';
import { profiles } from '../src/core/index.ts';
import { Group, type Node } from './group.ts';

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

    test.each(['a|bc', 'a|bcd', 'ad|bce'])('never restarts the larger side of %s', (sides) => {
      expect(sweep(sides, (restarted) => hasNodeOf(sides.split('|')[1] ?? '', restarted))).toEqual([]);
    });

    test.each(['a|b', 'ab|cd'])('restarts at most one side of %s', (sides) => {
      const isWrong = (restarted: string): boolean =>
        sides.split('|').every((side) => hasNodeOf(side, restarted));
      expect(sweep(sides, isWrong)).toEqual([]);
    });
  },
);
