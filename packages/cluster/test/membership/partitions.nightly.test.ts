// Sweeps the length of a network cut, to cover every order in which the two sides can reach their verdicts.
import type { Member } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { Mesh, settings } from './mesh.ts';

type Direction = 'both ways' | 'from the first side' | 'to the first side';

/** Cuts and heals the network, restarts each node that is declared dead, and returns those nodes. */
function restartsAfterCut(sides: string, direction: Direction, cutMs: number, openLinks: string): string {
  const [first = '', second = ''] = sides.split('|');
  const ids = [...first, ...second].sort();
  const mesh = Mesh.of(ids.join(''));
  // A node waits longer for a suspect whose link is still open, so its verdicts come at different times.
  for (const { protocol } of mesh.nodes.values())
    for (const id of openLinks) protocol.recordLinkChange(mesh.get(id).identity, true);
  if (direction !== 'to the first side') mesh.cut(first, second, false);
  if (direction !== 'from the first side') mesh.cut(second, first, false);
  mesh.run(cutMs);
  return restartsAfterHeal(mesh);
}

/** Heals the network, restarts each node that is declared dead until the cluster is whole, and returns those nodes. */
function restartsAfterHeal(mesh: Mesh): string {
  const ids = [...mesh.nodes.keys()];
  mesh.heal();
  const restarted: string[] = [];
  const isWhole = (): boolean =>
    ids.every((id) => ids.every((other) => mesh.get(id).protocol.members.isLive(mesh.get(other).identity)));
  for (let ms = 0; ms < 1_500 || !isWhole(); ms += 250) {
    expect(ms, 'the cluster is whole again').toBeLessThan(15_000);
    mesh.run(250);
    for (const id of ids) {
      const { eventLog, identity, view } = mesh.get(id);
      const isDead = eventLog.includes('declared-dead');
      if (isDead) {
        restarted.push(id);
        mesh.add(id, identity.incarnation + 1);
      }
      if (!isDead && ms % 1_000 !== 750) continue;
      for (const other of ids) if (other !== id && (isDead || !view.includes(other))) mesh.request(id, other);
    }
  }
  return restarted.join('');
}

describe.each<Direction>(['both ways', 'from the first side', 'to the first side'])(
  'a cut %s',
  (direction) => {
    function sweep(sides: string, isWrong: (restarted: string) => boolean): string[] {
      const wrong: string[] = [];
      for (const openLinks of ['', 'b', sides.replace('|', '')])
        for (let cutMs = 2_000; cutMs < 8_000; cutMs += 170) {
          const restarted = restartsAfterCut(sides, direction, cutMs, openLinks);
          if (isWrong(restarted))
            wrong.push(`${restarted} after ${cutMs} ms with open links to "${openLinks}"`);
        }
      return wrong;
    }
    const hasNodeOf = (side: string, restarted: string): boolean =>
      [...side].some((id) => restarted.includes(id));

    test.each(['a|bc', 'c|ab', 'ad|bce', 'a|bcd', 'de|abc'])(
      'never restarts the larger side of %s',
      (sides) => {
        expect(sweep(sides, (restarted) => hasNodeOf(sides.split('|')[1] ?? '', restarted))).toEqual([]);
      },
    );

    test.each(['a|b', 'ab|cd', 'bc|ad'])('restarts at most one side of %s', (sides) => {
      const isWrong = (restarted: string): boolean =>
        sides.split('|').every((side) => hasNodeOf(side, restarted));
      expect(sweep(sides, isWrong)).toEqual([]);
    });
  },
);

describe('a node that restarts on the smaller side of a partition', () => {
  /** Splits `ab` from `cde`, and restarts `b`, which joins `a`. */
  function splitAndRestart({ adoptsVerdicts }: { adoptsVerdicts: boolean }): Mesh {
    const mesh = Mesh.of('abcde');
    mesh.cut('ab', 'cde');
    mesh.run(10_000);
    const { members } = mesh.add('b', 2).protocol;
    // This is what a node of an earlier release does when it joins.
    if (adoptsVerdicts) for (const each of mesh.get('a').protocol.members.tombstones()) members.merge(each);
    mesh.request('b', 'a');
    mesh.run(2_000);
    return mesh;
  }
  const declaredDead = (mesh: Mesh): string[] =>
    [...mesh.nodes.values()].filter((node) => node.eventLog.includes('declared-dead')).map((node) => node.id);

  test('joins the larger side without another restart', () => {
    expect(restartsAfterHeal(splitAndRestart({ adoptsVerdicts: false }))).toBe('a');
  });

  test('restarts together with its side if it has adopted its verdicts', () => {
    const mesh = splitAndRestart({ adoptsVerdicts: true });
    mesh.heal();
    mesh.request('a', 'c');
    mesh.run(100);
    expect(declaredDead(mesh)).toEqual(['a', 'b']);
    expect(restartsAfterHeal(mesh)).toBe('ab');
  });

  test('holds up the restart of its side while it is unreachable, for at most the stall timeout', () => {
    const mesh = splitAndRestart({ adoptsVerdicts: true });
    mesh.heal();
    mesh.cut('b', 'cde');
    mesh.request('a', 'c');
    mesh.run(settings.stallTimeoutMs + 100);
    expect(declaredDead(mesh)).toEqual([]);
    mesh.request('a', 'c');
    mesh.run(100);
    expect(declaredDead(mesh)).toEqual(['a']);
  });
});

test('late heartbeats do not keep a member alive after it has declared the larger side dead', () => {
  const mesh = Mesh.of('abc');
  const a = mesh.get('a');
  const heard = ['b', 'c'];
  const late = { type: 'heartbeat', intervalMs: 500, heard, digest: '', members: [] } as const;
  // The open link makes `b` and `c` wait longer for `a` than `a` waits for them.
  for (const id of 'bc') mesh.get(id).protocol.recordLinkChange(a.identity, true);
  mesh.cut('a', 'bc');
  while (a.view !== 'a') mesh.run(100);
  mesh.heal();
  mesh.run(settings.intervalMs);
  expect(mesh.get('b').view).toBe('abc');

  for (let ms = 0; ms < settings.stallTimeoutMs; ms += 1_000) {
    mesh.get('b').inbox.push({ from: a.identity, message: late });
    mesh.run(1_000);
  }
  expect(a.eventLog).toContain('declared-dead');
});

test('the larger side doesn’t wait for a member that has declared it dead as if it had stalled', () => {
  const mesh = Mesh.of('abc');
  const a = mesh.get('a');
  for (const id of 'bc') mesh.get(id).protocol.recordLinkChange(a.identity, true);
  mesh.cut('a', 'bc');
  while (a.view !== 'a') mesh.run(100);
  mesh.heal();
  mesh.run(settings.intervalMs + settings.suspectTimeoutMs + 200);
  expect(mesh.get('b').view).toBe('bc');
});

test('a node that one member has declared dead still learns from that member that it has been replaced', () => {
  const mesh = Mesh.of('ab');
  const [a, b] = [mesh.get('a'), mesh.get('b')];
  const hearFromA = (record: Member): void => {
    const members = [a.protocol.members.self, record];
    const message = { type: 'heartbeat', intervalMs: 500, heard: [], digest: '', members } as const;
    mesh.perform(b, b.protocol.receive(mesh.nowMs, a.identity, message));
  };
  hearFromA({ ...b.protocol.members.self, status: 'dead' });
  expect(b.eventLog).toEqual([]);
  hearFromA({ ...b.protocol.members.self, incarnation: 2, address: { host: 'elsewhere', port: 1 } });
  expect(b.eventLog).toEqual(['declared-dead']);
});
