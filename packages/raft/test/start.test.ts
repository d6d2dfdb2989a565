import { describe, expect, test } from 'vitest';
import { configuration, Raft, type RaftOptions } from '../src/core/index.ts';
import { Cluster } from './cluster.ts';

const initialSnapshot = { index: 0, term: 0, configuration: configuration([1, 2, 3]) };
const start = (options: Partial<RaftOptions>): Raft =>
  new Raft({ id: 1, random: () => 0, snapshot: initialSnapshot, ...options });

describe('creating a Raft core', () => {
  test('a core option set to undefined gets its default', () => {
    const node = start({ electionTicks: undefined, readsMax: undefined, lease: undefined });
    node.tick(9);
    expect(node.role).toBe('follower');
    node.tick(1);
    expect(node.role).not.toBe('follower');
  });

  test.each<[string, Partial<RaftOptions>]>([
    ['raft.id', { id: 0 }],
    ['raft.electionTicks', { electionTicks: 1 }],
    ['raft.heartbeatTicks', { heartbeatTicks: 0.5 }],
    ['raft.readsMax', { readsMax: 0 }],
    ['raft.leaseDriftTicks', { lease: true, leaseDriftTicks: 8 }],
    ['would have no voters', { snapshot: { ...initialSnapshot, configuration: configuration([]) } }],
  ])('an invalid core option is rejected with a message that contains "%s"', (why, options) => {
    expect(() => start(options)).toThrow(
      expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining(why) }),
    );
  });

  test.each<[string, Partial<RaftOptions>]>([
    ['a commit index beyond its end', { hardState: { term: 1, vote: 0, commit: 3 } }],
    ['an entry from a term above the stored term', { entries: [{ kind: 'no-op', index: 1, term: 2 }] }],
    [
      'a gap',
      { hardState: { term: 1, vote: 0, commit: 0 }, entries: [{ kind: 'no-op', index: 2, term: 1 }] },
    ],
    ['fewer entries than were applied', { applied: 4 }],
  ])('a stored log with %s fails an assertion', (_, options) => {
    expect(() => start(options)).toThrow(expect.objectContaining({ code: 'ACTOR_ASSERTION' }));
  });

  test("ready() reports an idle node's initial role and term once, and then returns undefined", () => {
    const raft = start({});
    expect(raft.ready()).toEqual({
      send: [],
      persist: undefined,
      apply: undefined,
      reads: [],
      softState: { role: 'follower', leader: 0, term: 0, isDamaged: false },
    });
    expect(raft.ready()).toBeUndefined();
  });

  test('nodes that start together almost always elect a leader within two election timeouts', () => {
    let late = 0;
    for (let seed = 1; seed <= 200; seed++) {
      let state = seed;
      const random = (): number => (state = (state * 48271) % 2147483647) / 2147483647;
      const cluster = new Cluster({ voters: [1, 2, 3, 4, 5] }, { random });
      cluster.run(20);
      if (cluster.leaders.length !== 1) late++;
    }
    expect(late).toBeLessThanOrEqual(2);
  });
});
