// Tests that payloads are serialized, so that a handler can't tell whether its caller is on the same node.

import {
  ask,
  durable,
  type Entity,
  memoryStateStore,
  message,
  protocol,
  reliable,
  stream,
  tell,
} from '@actor/core';
import { describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import {
  type ClusterConfig,
  type ClusterManager,
  defineApp,
  type EntitiesOf,
  msgpack,
} from '../../src/index.ts';
import { World } from '../world.ts';

class ObjectId {
  readonly bytes = Buffer.from('ada0', 'hex');
  toJSON(): string {
    return this.bytes.toString('hex');
  }
}
class Money {
  readonly cents = 5;
}

const text = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value: unknown) =>
      typeof value === 'string' ? { value } : { issues: [{ message: 'not a string' }] },
  },
} as const;
const Poll = protocol('poll', {
  vote: ask<unknown, number>(),
  show: ask<unknown>(),
  note: tell<unknown>(),
  follow: stream<unknown, unknown>(),
  parse: ask(text),
  relay: ask<'self' | 'outbox' | 'reminder'>(),
});

type Host = (
  cluster: ClusterManager,
  poll: Entity<typeof Poll.messages, { voters: unknown[] }, void>,
) => EntitiesOf<typeof Poll>;
const storage = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
const hosts: Record<string, Host> = {
  'in an application': (cluster, poll) =>
    defineApp((node) => node.entities(poll, { shards: 1 }))(cluster, storage),
  'without an application': (cluster, poll) => cluster.entities(poll, { ...storage, shards: 1 }),
};

/** Hosts polls on node a. Node b only calls them. */
async function open(host: Host, config: Partial<ClusterConfig> = {}) {
  const world = new World();
  const seen: unknown[] = [];
  const see = (_: unknown, payload: unknown): void => void seen.push(payload);
  const poll = durable(Poll, {
    state: () => ({ voters: [] as unknown[] }),
    on: {
      vote: ({ state: { voters } }, id) => (voters.includes(id) ? voters.length : voters.push(id)),
      show: see,
      note: see,
      parse: see,
      async *follow(_, payload) {
        yield payload;
      },
      relay(ctx, path) {
        if (path === 'self') ctx.self.tell.note(new ObjectId());
        else if (path === 'outbox') ctx.outbox(Poll, 'other').tell.note(new ObjectId());
        else ctx.remind('note', { afterMs: 1 }, message('note', new ObjectId()));
      },
    },
  });
  const joinAddresses = ['a.test:1'];
  const a = await world.start('a', { joinAddresses, ...config });
  const b = await world.start('b', { joinAddresses, ...config });
  const local = host(a, poll).get('p');
  await world.agree('ab');
  const { settle } = simulatedTime(() => world.simulation);
  await settle(local.ask.show(undefined));
  seen.length = 0;
  return { world, local, remote: b.entities(Poll).get('p'), seen, settle };
}

const cycle: unknown[] = [];
cycle.push({ cycle });

describe.each(Object.entries(hosts))('%s', (_, host) => {
  test('an id with toJSON votes once, from any node', async () => {
    const { local, remote, settle } = await open(host);
    for (const poll of [local, local, remote]) expect(await settle(poll.ask.vote(new ObjectId()))).toBe(1);
  });

  test('a local payload equals a remote one', async () => {
    const { local, remote, seen, settle } = await open(host);
    const payloads = [
      ...[new Money(), new URL('https://shop.test/'), new Map([[new ObjectId(), new Set([new Money()])]])],
      ...[{ at: new Date(5), none: undefined, big: 1n }, new Uint8Array(100_000).fill(7), /a/u, null],
    ];
    for (const poll of [local, remote]) for (const payload of payloads) await settle(poll.ask.show(payload));
    expect(seen.slice(0, payloads.length)).toStrictEqual(seen.slice(payloads.length));
    expect(seen[0]).toStrictEqual({ cents: 5 });
  });

  test('what no link can carry is rejected with the same error', async () => {
    const { local, remote, seen, settle } = await open(host, { remoting: { frameMaxBytes: 100_000 } });
    for (const payload of [{ done() {} }, { headers: new Headers() }, cycle]) {
      const calls = [local.ask.show(payload), reliable(local).ask.show(payload), remote.ask.show(payload)];
      const errors = await settle(Promise.all(calls.map((call) => call.catch(String))));
      expect(errors[0]).toContain("can't be sent to another node");
      expect(new Set(errors).size).toBe(1);
    }
    for (const poll of [local, remote])
      await expect(settle(poll.ask.show('x'.repeat(100_000)))).rejects.toMatchObject({
        code: 'ACTOR_FRAME_TOO_LARGE',
        outcome: 'none',
      });
    expect(seen).toEqual([]);
  });

  test('every local path converts the payload, before its schema runs', async () => {
    const { world, local, seen, settle } = await open(host);
    local.tell.note(new ObjectId());
    await settle(reliable(local).tell.note(new ObjectId()));
    await settle(reliable(local).ask.show(new ObjectId()));
    await settle(local.ask.parse(new ObjectId() as never));
    for (const path of ['self', 'outbox', 'reminder'] as const) await settle(local.ask.relay(path));
    seen.push((await settle(local.stream.follow(new ObjectId())[Symbol.asyncIterator]().next())).value);
    await world.simulation.advance(2_000);
    expect(seen).toEqual(Array.from({ length: 8 }, () => 'ada0'));
  });

  test("the node's serializer converts each payload once", async () => {
    const inner = msgpack();
    const serializer = {
      name: 'wrapping',
      encode: (value: unknown) => inner.encode(value),
      decode: (bytes: Uint8Array) => ({ got: inner.decode(bytes) }),
    };
    const { local, remote, seen, settle } = await open(host, { serializer });
    for (const poll of [local, remote]) await settle(poll.ask.show(1));
    expect(seen).toEqual([{ got: 1 }, { got: 1 }]);
  });

  test('local bytes are copied before the call returns', async () => {
    const { local, seen, settle } = await open(host);
    const bytes = new Uint8Array([1]);
    const shown = local.ask.show({ bytes });
    bytes.fill(2);
    await settle(shown);
    expect(seen).toEqual([{ bytes: new Uint8Array([1]) }]);
  });
});
