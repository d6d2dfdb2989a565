// Tests of protocol timing: fractional times and deadlines that move.
import { expect, test } from 'vitest';
import type { PeerIdentity } from '@actor/core/plugin';
import { RandomStream } from '@actor/core/testkit';
import { Entries, Gossip, profiles, type Body, type Rumour } from '../src/core/index.ts';
import { Quarantine } from '../src/core/members/quarantine.ts';

const identity = (nodeId: string): PeerIdentity => ({
  nodeId,
  incarnation: 1,
  address: { host: nodeId, port: 1 },
});

/** A single node whose simulated peers ack immediately and send no updates. */
class SingleNodeHarness {
  readonly gossip: Gossip;
  readonly events: string[] = [];
  nowMs: number;
  pings = 0;
  wakes = 0;

  constructor(nowMs: number, ...others: readonly string[]) {
    const random = new RandomStream(nowMs);
    const state = new Entries({ entriesMax: 10, graceMs: 1_000, wallMs: () => 0 });
    const parts = { settings: profiles.lan, state, sizeOf: () => 40, random: () => random.next() };
    this.nowMs = nowMs;
    this.gossip = new Gossip({ ...identity('self'), ...parts, metadata: {} }, nowMs);
    for (const id of others) this.hear(id, { kind: 'alive', ...identity(id), version: 0, metadata: {} });
  }

  hear(from: string, ...rumours: readonly Rumour[]): void {
    this.#receive(from, { kind: 'news' }, rumours);
  }

  /** Advances time by `ms`, firing each timer `lateMs` late on a clock with microsecond resolution. */
  pass(ms: number, lateMs: number): void {
    const untilMs = this.nowMs + ms;
    while (this.gossip.dueMs < untilMs) {
      const dueUs = Math.ceil((this.gossip.dueMs + lateMs) * 1_000);
      this.nowMs = Math.max(Math.round(this.nowMs * 1_000) + 1, dueUs) / 1_000;
      this.gossip.advance(this.nowMs);
      this.wakes += 1;
      expect(this.wakes).toBeLessThan(3_000);
      const { letters, members } = this.gossip.take();
      this.events.push(
        ...members.flatMap((event) => ('member' in event ? `${event.kind} ${event.member.nodeId}` : [])),
      );
      for (const { to, message } of letters) {
        if (message.body.kind !== 'ping') continue;
        this.pings += 1;
        this.#receive(to.nodeId, { kind: 'ack', sequence: message.body.sequence }, []);
      }
    }
    this.nowMs = untilMs;
  }

  #receive(from: string, body: Body, rumours: readonly Rumour[]): void {
    this.gossip.receive(this.nowMs, identity(from), {
      to: 'self',
      body,
      version: 0,
      members: { hash: this.gossip.members.digest.hash, isSettled: true },
      state: { hash: 0, isSettled: true },
      events: { hash: 0, isSettled: true },
      eventTime: 0,
      rumours,
    });
  }
}

test('a quarantine ends exactly at its deadline, even if the time is fractional', () => {
  for (let atMs = 10_000; atMs < 10_020; atMs += 1 / 7) {
    const quarantine = new Quarantine({ flapsMax: 1, windowMs: 60_000 });
    quarantine.recordFlap(1, atMs);
    expect(quarantine.release(quarantine.dueMs)).toEqual([1]);
  }
});

test('a long-suspected member is declared dead promptly once other members confirm the suspicion', () => {
  const node = new SingleNodeHarness(0, 'a', 'b', 'c', 'd');
  const suspicion = { kind: 'suspect', nodeId: 'd', incarnation: 1, version: 0 } as const;
  node.hear('a', { ...suspicion, by: 'a' });
  node.pass(15_000, 1);
  expect(node.events).not.toContain('member-dead d');
  node.hear('b', { ...suspicion, by: 'b' });
  node.hear('c', { ...suspicion, by: 'c' });
  const before = node.pings;
  node.pass(3_000, 1);
  expect(node.events).toContain('member-dead d');
  expect(node.pings - before).toBeGreaterThan(1);
});

test('a member suspected by only one node is not removed, because the accuser may be faulty', () => {
  const node = new SingleNodeHarness(0, 'a', 'b', 'c', 'd');
  node.hear('a', { kind: 'suspect', nodeId: 'd', incarnation: 1, version: 0, by: 'a' });
  node.pass(120_000, 1);
  expect(node.events).not.toContain('member-dead d');
});
