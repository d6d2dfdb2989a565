import {
  type ActorError,
  ask,
  durable,
  isActorError,
  memoryStateStore,
  protocol,
  reliable,
  tell,
  withHeaders,
} from '@actor/core';
import { withPayloadFingerprint } from '@actor/core/internal';
import { describe, expect, test, vi } from 'vitest';
import { World } from '../world.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const everything = { from: Uint8Array.of(0), to: new Uint8Array(20).fill(0xff) };

const till = durable(
  protocol('till', { add: ask<number, string>(), note: tell<number>(), total: ask<void, number>() }),
  {
    state: () => ({ total: 0 }),
    on: {
      add: ({ state }, length) => ((state.total += 1), 'x'.repeat(length)),
      note: ({ state }) => void (state.total += 1),
      total: ({ state }) => state.total,
    },
  },
);

interface Setup {
  readonly deduplicateForMs?: number;
  readonly totalMaxBytes?: number;
}

async function open(version: 8 | 9, { deduplicateForMs, totalMaxBytes }: Setup = {}) {
  const world = new World();
  const { simulation } = world;
  const store = memoryStateStore({ totalMaxBytes })();
  const cluster = await world.start('a', { joinAddresses: [], ...(version === 9 && world.withRaft('a')) });
  const options = { store: () => store, stateLoss: 'accepted', shards: 2, passivateAfterMs: 2_000 } as const;
  const tills = cluster.entities(till, { ...options, deduplicateForMs });
  const settle = <T>(call: Promise<T>): Promise<T | string> =>
    simulation.settle(call.catch(({ code, cause }: ActorError) => (isActorError(cause) ? cause.code : code)));
  const note = (key: string, payload = 0, id = 'x') => reliable(tills.get(id)).tell.note(payload, { key });
  const { runtime } = world.seat('a');
  const wallMs = runtime.wallMs.bind(runtime);
  let skippedMs = 0;
  vi.spyOn(runtime, 'wallMs').mockImplementation(() => wallMs() + skippedMs);
  return {
    simulation,
    store,
    tills,
    settle,
    add: (key: string, length = 1, id = 'x') => settle(reliable(tills.get(id)).ask.add(length, { key })),
    note: (...call: Parameters<typeof note>) => settle(note(...call)),
    total: () => settle(tills.get('x').ask.total()),
    items: async () => (await store.items.range(everything, { limit: 2_000, maxBytes: 1e9 })).items,
    /** Pushes all earlier keys out of the last 1,000. */
    displace: async (): Promise<void> => {
      for (let round = 0; round < 13; round += 1)
        await settle(Promise.all(Array.from({ length: 100 }, (_, at) => note(`${round} ${at}`))));
    },
    /** Moves the clock, and waits until the entities are passivated and the due cleanups have run. */
    skip: (ms: number) => ((skippedMs += ms), simulation.advance(12_000)),
  };
}

describe.each([8, 9] as const)('at cluster version %d', (version) => {
  test('a key lasts seven days, and a large reply one', async () => {
    const { add, note, displace, skip, total, items } = await open(version);
    const repeat = async () => [await add('small'), await add('large', 500), await note('tell')];
    const first = await repeat();
    await displace();
    await skip(dayMs - hourMs);
    expect(await repeat()).toEqual(first);
    await skip(6 * dayMs);
    expect(await repeat()).toEqual(['x', 'ACTOR_REPLY_EXPIRED', undefined]);
    expect([await add('large', 7), await total()]).toEqual(['ACTOR_KEY_REUSED', 1_303]);
    expect((await items()).some(({ value }) => Buffer.from(value).includes('x'.repeat(500)))).toBe(false);
    await skip(4 * dayMs);
    expect((await items()).length).toBeLessThan(30);
    expect([await note('12 99'), await total()]).toEqual([undefined, 1_303]);
    expect([await repeat(), await total()]).toEqual([first, 1_306]);
  });

  test('deduplicateForMs holds for a large reply too', async () => {
    const { add, skip } = await open(version, { deduplicateForMs: 30 * dayMs });
    const reply = await add('large', 500);
    await skip(29 * dayMs);
    expect(await add('large', 500)).toBe(reply);
    await skip(17 * dayMs);
    expect(await add('large', 500)).toBe('ACTOR_REPLY_EXPIRED');
  });

  test('a tell under a used key is rejected if its payload or subject differs', async () => {
    const { note, skip, total, tills, settle } = await open(version);
    const asAda = reliable(withHeaders(tills.get('x'), { subject: 'ada' }));
    for (let loads = 0; loads < 2; loads += 1) {
      expect([await note('a', 1), await note('a', 1)]).toEqual([undefined, undefined]);
      expect(await note('a', 2)).toBe('ACTOR_KEY_REUSED');
      expect(await settle(asAda.tell.note(1, { key: 'a' }))).toBe('ACTOR_KEY_REUSED');
      await skip(0);
    }
    expect(await total()).toBe(1);
  });

  test("a gateway's tell is compared by its fingerprint", async () => {
    const { note, total } = await open(version);
    const send = (fingerprint: string, payload: number) =>
      note(withPayloadFingerprint('a', fingerprint), payload);
    expect([await send('one', 1), await send('one', 2), await send('two', 1), await total()]).toEqual([
      undefined,
      undefined,
      'ACTOR_KEY_REUSED',
      1,
    ]);
  });

  test("a tell is a repeat if only one of its copies has a fingerprint, as with the previous release's gateway", async () => {
    const { note, total } = await open(version);
    const [a, b] = [withPayloadFingerprint('a', 'one'), withPayloadFingerprint('b', 'one')];
    for (const key of ['a', a, b, 'b']) expect(await note(key)).toBeUndefined();
    expect(await total()).toBe(2);
  });

  test('a deletion erases the replies, and their keys last for the week', async () => {
    const { add, note, tills, settle, skip, total, items } = await open(version);
    await add('small', 20);
    await add('large', 500);
    await note('tell');
    await add('other', 19, 'y');
    await settle(tills.delete('x'));
    expect((await items()).some(({ value }) => Buffer.from(value).includes('x'.repeat(20)))).toBe(false);
    await skip(6 * dayMs);
    expect([await add('small', 20), await add('large', 500), await note('tell'), await total()]).toEqual([
      'ACTOR_REPLY_EXPIRED',
      'ACTOR_REPLY_EXPIRED',
      undefined,
      0,
    ]);
    expect(await add('other', 19, 'y')).toBe('x'.repeat(19));
  });

  test('a full store rejects new keys, and forgets none', async () => {
    const { note, skip, total } = await open(version, { totalMaxBytes: 40_000 });
    let count = 0;
    let outcome: unknown;
    while ((outcome = await note(`${count}`)) === undefined) count += 1;
    expect([outcome, count > 100]).toEqual(['ACTOR_STORAGE_FULL', true]);
    await skip(0);
    for (let key = 0; key < count; key += 1) expect(await note(`${key}`)).toBeUndefined();
    expect(await total()).toBe(count);
  });
});
