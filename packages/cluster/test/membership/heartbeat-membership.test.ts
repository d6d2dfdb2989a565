import { afterEach, describe, expect, test } from 'vitest';
import { ActorError, type MembershipEvent, type Runtime } from '@actor/core';
import { defaultTiming, type Channel, type MembershipContext, type PeerIdentity } from '@actor/core/plugin';
import {
  heartbeats,
  type HeartbeatMembership,
} from '../../src/clustering/membership/heartbeat-membership.ts';
import type { HeartbeatOptions } from '../../src/clustering/membership/heartbeat-options.ts';
import { membershipProtocol, type MembershipMessage } from '../../src/clustering/membership/messages.ts';
import { LogRecorder } from '../world.ts';

const b: PeerIdentity = { nodeId: 'b', incarnation: 1, address: { host: 'b', port: 1 } };
const protocol = membershipProtocol({ membersMax: 100, metadataMaxBytes: 4_096 });

/** A heartbeat membership with a fake clock and channel, which the test advances one event at a time. */
class Harness {
  readonly sent: { to: string; message: MembershipMessage }[] = [];
  readonly events: MembershipEvent[] = [];
  readonly book = new LogRecorder();
  readonly dialled: string[] = [];
  refusal: ActorError | undefined;
  readonly membership: HeartbeatMembership;
  nowMs = 0;
  timers: { dueMs: number; body: () => void }[] = [];
  tasks: (() => void)[] = [];
  #receive: (from: PeerIdentity, bytes: Uint8Array) => void = () => {};

  constructor(options: HeartbeatOptions = {}) {
    const runtime: Runtime = {
      monotonicMs: () => this.nowMs,
      wallMs: () => this.nowMs,
      after: (ms, body) => {
        const timer = { dueMs: this.nowMs + ms, body };
        this.timers.push(timer);
        return { cancel: () => void (this.timers = this.timers.filter((each) => each !== timer)) };
      },
      microtask: queueMicrotask,
      macrotask: (body) => void this.tasks.push(body),
      random: () => 0.5,
      randomBytes: (length) => new Uint8Array(length),
      loopDelay: () => 0,
      asyncContext: () => ({ run: (_, body) => body(), get: () => undefined }),
    };
    const channel: Channel = {
      frameMaxBytes: 65_536,
      headBytes: 0,
      ownFrames: false,
      send: (to, bytes) => this.sent.push({ to, message: protocol.decode(bytes, 'a') }) > 0,
      sendInPlace: (to, frame) => channel.send(to, frame),
      receive: (listener) => {
        this.#receive = listener;
        return () => void (this.#receive = () => {});
      },
      onLink: () => () => {},
    };
    const context: Partial<MembershipContext> = {
      nodeId: 'a',
      incarnation: 1,
      address: { host: 'a', port: 1 },
      metadata: {},
      runtime,
      logger: this.book.logger,
      metrics: {
        counter: () => ({ add: () => {} }),
        gauge: () => ({ set: () => {} }),
        histogram: () => ({ record: () => {} }),
      },
      timing: { ...defaultTiming, maxRetries: 1 },
      channel: () => channel,
      addresses: {
        own: () => ({ host: 'a', port: 1 }),
        connect: (address) => {
          this.dialled.push(address.host);
          return this.refusal === undefined ? Promise.resolve(b) : Promise.reject(this.refusal);
        },
        nodeAt: () => undefined,
        learn: () => {},
        forget: () => {},
      },
    };
    const membership = heartbeats(options)(context as MembershipContext);
    this.membership = membership;
    void (async () => {
      for await (const event of membership.watch()) this.events.push(event);
    })();
  }

  receive(message: MembershipMessage): void {
    this.#receive(b, protocol.encode(message, 'current'));
  }

  receiveGarbage(): void {
    this.#receive(b, Uint8Array.of(1, 2, 3));
  }

  heartbeat(): void {
    this.receive({ type: 'heartbeat', intervalMs: 500, heard: ['a'], digest: '', members: [] });
  }

  /**
   * Advances the clock and fires the due timers. The macrotasks that they schedule don't run until `finish`.
   */
  advance(ms: number): void {
    this.nowMs += ms;
    const due = this.timers.filter((timer) => timer.dueMs <= this.nowMs);
    this.timers = this.timers.filter((timer) => timer.dueMs > this.nowMs);
    for (const timer of due) timer.body();
  }

  finish(): void {
    for (const task of this.tasks.splice(0)) task();
  }

  async addMember(): Promise<void> {
    await this.membership.start();
    const addMember = { ...b, version: 0, status: 'alive' as const, metadata: {} };
    this.receive({ type: 'join', phase: 'request', heard: ['a'], members: [addMember] });
    this.heartbeat();
  }

  get kinds(): string[] {
    return this.events.map((event) => event.kind);
  }
}

let harness: Harness;
afterEach(() => harness.membership.stop());
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('a node processes pending heartbeats before it suspects a peer', async () => {
  harness = new Harness();
  await harness.addMember();
  const tick = (isBusyWhenItComes = false): void => {
    harness.advance(125);
    // Simulate a busy node, on which the timer fires before the socket is read.
    if (isBusyWhenItComes) harness.heartbeat();
    harness.finish();
  };
  for (let beat = 0; beat < 20; beat += 1) {
    harness.heartbeat();
    for (let ticks = 0; ticks < 4; ticks += 1) tick();
  }
  // Nine ticks of silence don't cause a suspicion, but ten do.
  for (let ticks = 0; ticks < 5; ticks += 1) tick();
  tick(true);
  await turn();
  expect(harness.kinds).toEqual(['member-up']);
  for (let ticks = 0; ticks < 20; ticks += 1) tick();
  await turn();
  expect(harness.kinds).toEqual(['member-up', 'member-suspect']);
});

test('consecutive invalid membership messages from a peer log one warning and have no other effect', async () => {
  harness = new Harness();
  await harness.addMember();
  for (let index = 0; index < 50; index += 1) harness.receiveGarbage();
  expect(harness.book.at('warn')).toEqual(['rejected an invalid membership message']);
  expect(harness.membership.members()).toHaveLength(2);
});

describe('leaving', () => {
  test('leave() resolves after a second if no member acknowledges it', async () => {
    harness = new Harness();
    await harness.addMember();
    let isDone = false;
    const leave = harness.membership.leave().then(() => (isDone = true));
    harness.advance(999);
    await turn();
    expect(isDone).toBe(false);
    harness.advance(1);
    await leave;
    expect(harness.sent.filter(({ message }) => message.type === 'leave').length).toBeGreaterThanOrEqual(1);
  });

  test('leave() resolves on the acknowledgement, and immediately if the membership has not started', async () => {
    harness = new Harness();
    await harness.membership.leave();
    harness = new Harness();
    await harness.addMember();
    const leave = harness.membership.leave();
    harness.receive({ type: 'leave', isAcknowledgement: true });
    await leave;
    expect(harness.membership.members()).toHaveLength(1);
  });
});

describe('joining', () => {
  test('join() resends an unanswered request, and rejects after maxRetries', async () => {
    harness = new Harness();
    await harness.membership.start();
    const join = harness.membership.join([b.address]);
    join.catch(() => {});
    const requests = (): number => harness.sent.filter(({ message }) => message.type === 'join').length;
    await turn();
    expect(requests()).toBe(1);
    harness.advance(1_000);
    await turn();
    expect(requests()).toBe(2);
    harness.advance(1_000);
    await expect(join).rejects.toMatchObject({ code: 'ACTOR_NO_ROUTE' });
  });

  test('join() rejects before start, for the node’s own address, and after stop', async () => {
    harness = new Harness();
    await expect(harness.membership.join([b.address])).rejects.toMatchObject({
      code: 'ACTOR_NODE_NOT_STARTED',
    });
    await harness.membership.start();
    await expect(harness.membership.join([{ host: 'a', port: 1 }])).rejects.toMatchObject({
      code: 'ACTOR_NO_ROUTE',
      message: expect.stringContaining('the only address is that of this node'),
    });
    const join = harness.membership.join([b.address]);
    await harness.membership.stop();
    await expect(join).rejects.toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
    await expect(harness.membership.start()).rejects.toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
  });
});

test('a seed address that leads back to the node itself is dialled only once', async () => {
  harness = new Harness();
  await harness.membership.start();
  const details = { reason: 'self' };
  harness.refusal = new ActorError('ACTOR_PROTOCOL_MISMATCH', 'It is this node itself.', { details });
  const alias = { host: 'alias', port: 1 };
  for (let round = 0; round < 2; round += 1) {
    await expect(harness.membership.join([alias])).rejects.toMatchObject({
      code: 'ACTOR_NO_ROUTE',
      message: expect.stringContaining('the only address is that of this node'),
    });
  }
  expect(harness.dialled).toEqual(['alias']);
});

test('with many dead members, a node redials only the 32 most recent ones, in rotation', async () => {
  harness = new Harness();
  await harness.addMember();
  const dead = Array.from({ length: 100 }, (_, index) => ({
    nodeId: `n${index}`,
    incarnation: 1,
    version: 0,
    address: { host: `n${index}`, port: 1 },
    status: 'dead' as const,
    metadata: {},
  }));
  harness.receive({ type: 'heartbeat', intervalMs: 500, heard: ['a'], digest: '', members: dead });
  for (let round = 0; round < 11; round += 1) harness.advance(5_000);
  expect(new Set(harness.dialled).size).toBe(32);
  expect(harness.dialled).toContain('n99');
  expect(harness.dialled).not.toContain('n67');
});

test('setMetadata() throws for metadata larger than 4,096 bytes', () => {
  harness = new Harness();
  expect(() => harness.membership.setMetadata({ zone: 'x'.repeat(4_096) })).toThrow(
    expect.objectContaining({
      code: 'ACTOR_CONFIG_INVALID',
      details: expect.objectContaining({ limitBytes: 4_096 }),
    }),
  );
  harness.membership.setMetadata({ zone: 'x' });
  expect(harness.membership.self()).toMatchObject({ version: 1, metadata: { zone: 'x' } });
});

test.each([
  ['suspectTimeoutMs', -1],
  ['stallTimeoutMs', 0],
])('heartbeats() throws when %s is %d', (path, value) => {
  expect(() => heartbeats({ [path]: value })).toThrow(
    expect.objectContaining({
      code: 'ACTOR_CONFIG_INVALID',
      details: expect.objectContaining({ faults: [expect.objectContaining({ path })] }),
    }),
  );
});

test('heartbeats() throws when stallTimeoutMs is below suspectTimeoutMs', () => {
  expect(() => heartbeats({ suspectTimeoutMs: 2_000, stallTimeoutMs: 1_999 })).toThrow(
    expect.objectContaining({
      code: 'ACTOR_CONFIG_INVALID',
      details: expect.objectContaining({ faults: [expect.objectContaining({ path: 'stallTimeoutMs' })] }),
    }),
  );
  expect(() => heartbeats({ suspectTimeoutMs: 2_000, stallTimeoutMs: 2_000 })).not.toThrow();
});

test('a node warns once that gossip is the better choice when the cluster reaches 30 members', async () => {
  harness = new Harness();
  await harness.membership.start();
  const grow = (from: number, to: number): number => {
    const members = Array.from({ length: to - from }, (_, at) => ({
      nodeId: `n${from + at}`,
      incarnation: 1,
      address: { host: `n${from + at}`, port: 1 },
      version: 0,
      status: 'alive' as const,
      metadata: {},
    }));
    const self = { ...b, version: 0, status: 'alive' as const, metadata: {} };
    harness.receive({ type: 'join', phase: 'request', heard: ['a'], members: [self, ...members] });
    harness.heartbeat();
    return harness.book.at('warn').filter((line) => line.includes('gossip()')).length;
  };
  expect(grow(0, 27)).toBe(0);
  expect(harness.membership.members()).toHaveLength(29);
  expect(grow(27, 28)).toBe(1);
  expect(grow(28, 40)).toBe(1);
});
