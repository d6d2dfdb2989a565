// Tests `serializePayloads`: with it, a handler can't tell whether its caller is on the same node.

import { ask, durable, memoryStateStore, message, protocol, reliable, stream, tell } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterConfig, msgpack } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

class ObjectId {
  static conversions = 0;
  readonly bytes = Buffer.from('ada0', 'hex');
  toJSON(): string {
    ObjectId.conversions += 1;
    return this.bytes.toString('hex');
  }
}
class Money {
  readonly cents = 5;
  get euros(): number {
    return this.cents / 100;
  }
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

/** Hosts polls on node a. Node b only calls them. */
async function open(serializePayloads: boolean | undefined, config: Partial<ClusterConfig> = {}) {
  const world = new World();
  const log = new LogRecorder();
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
  const a = await world.start('a', { joinAddresses, logger: log.logger, ...config });
  const b = await world.start('b', { joinAddresses, ...config });
  const options = { store: memoryStateStore(), stateLoss: 'accepted', shards: 1, serializePayloads } as const;
  const local = a.entities(poll, options).get('p');
  await world.agree('ab');
  const { settle } = simulatedTime(() => world.simulation);
  await settle(local.ask.show(undefined));
  seen.length = 0;
  const warnings = () => log.at('warn').filter((line) => line.includes('serializePayloads'));
  return { world, local, remote: b.entities(Poll).get('p'), seen, settle, warnings };
}

const cycle: unknown[] = [];
cycle.push({ cycle });

describe('with serializePayloads', () => {
  test('an id with toJSON votes once, from any node', async () => {
    const { local, remote, settle } = await open(true);
    for (const poll of [local, local, remote]) expect(await settle(poll.ask.vote(new ObjectId()))).toBe(1);
  });

  test('a local payload equals a remote one', async () => {
    const { local, remote, seen, settle, warnings } = await open(true);
    const payloads = [
      ...[new Money(), new URL('https://shop.test/'), new Map([[new ObjectId(), new Set([new Money()])]])],
      ...[{ at: new Date(5), none: undefined, big: 1n }, new Uint8Array(100_000).fill(7), /a/u, null],
    ];
    for (const poll of [local, remote]) for (const payload of payloads) await settle(poll.ask.show(payload));
    expect(seen.slice(0, payloads.length)).toStrictEqual(seen.slice(payloads.length));
    expect([seen[0], warnings()]).toStrictEqual([{ cents: 5 }, []]);
  });

  test('what no link can carry is rejected with the same error', async () => {
    const { local, remote, seen, settle } = await open(true, { remoting: { frameMaxBytes: 100_000 } });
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
    const { world, local, seen, settle } = await open(true);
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
    const { local, remote, seen, settle } = await open(true, { serializer });
    for (const poll of [local, remote]) await settle(poll.ask.show(1));
    expect(seen).toEqual([{ got: 1 }, { got: 1 }]);
  });
});

describe('without serializePayloads', () => {
  test('the handler gets the instance, and the node warns once for each message without calling toJSON', async () => {
    const { local, seen, settle, warnings } = await open(undefined);
    const conversions = ObjectId.conversions;
    for (const payload of [1, new ObjectId(), { ids: [new ObjectId()] }])
      await settle(local.ask.show(payload));
    expect([seen[1] instanceof ObjectId, warnings().length]).toEqual([true, 1]);
    local.tell.note(cycle);
    expect([warnings().length, ObjectId.conversions]).toEqual([2, conversions]);
  });

  test('plain data and remote payloads cause no warning, and local bytes are copied', async () => {
    const { local, remote, seen, settle, warnings } = await open(undefined);
    const bytes = new Uint8Array([1]);
    const shown = local.ask.show({ bytes });
    bytes.fill(2);
    await settle(shown);
    await settle(
      local.ask.show([new Date(1), new Map([[{}, new Set([1n])]]), /a/u, new TypeError('a'), local]),
    );
    await settle(remote.ask.show(new Money()));
    expect([seen[0], warnings()]).toEqual([{ bytes: new Uint8Array([1]) }, []]);
  });

  test('false turns the warning off', async () => {
    const { local, seen, settle, warnings } = await open(false);
    await settle(local.ask.show(new Money()));
    expect([seen[0] instanceof Money, warnings()]).toEqual([true, []]);
  });
});
