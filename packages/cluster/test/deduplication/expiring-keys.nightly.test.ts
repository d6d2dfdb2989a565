import {
  ActorError,
  type ActorRef,
  ask,
  durable,
  memoryStateStore,
  message,
  protocol,
  reliable,
  type ReliableOptions,
  tell,
} from '@actor/core';
import { type Envelope, type ReplySink, sendEnvelope, withDelivery } from '@actor/core/internal';
import { describe, expect, test } from 'vitest';
import { World } from '../world.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const Till = protocol('till', {
  add: ask(),
  save: tell(),
  later: ask(),
  total: ask<void, number>(),
});
const state = () => ({ total: 0 });
const apply = (till: { total: number }, sum: number): void => void (till.total += sum);

const savingTill = durable(Till, {
  state,
  on: {
    add: (ctx) => apply(ctx.state, 1),
    save: (ctx) => apply(ctx.state, 1),
    later: (ctx) => ctx.remind('later', { afterMs: 10 }, message('save')),
    total: (ctx) => ctx.state.total,
  },
});
const recordingTill = durable(Till, {
  state,
  apply,
  on: { add: () => {}, save: (ctx) => ctx.record(1), later: () => {}, total: (ctx) => ctx.state.total },
});

type Way = 'ask' | 'tell' | 'tell with events';

/** Node a hosts the till, node b calls it, and node c only has a clock. */
async function open(way: Way) {
  const world = new World();
  const { simulation } = world;
  const runtimes = { a: simulation.runtime('a'), b: simulation.runtime('b'), c: simulation.runtime('c') };
  const host = await world.start('a', { runtime: runtimes.a });
  const caller = await world.start('b', { runtime: runtimes.b });
  await world.start('c', { runtime: runtimes.c });
  const store = memoryStateStore()();
  const snapshots: string[] = [];
  const save = store.save.bind(store);
  store.save = (key, value, ...rest) => {
    if (key.includes('/main')) snapshots.push(Buffer.from(value).toString('latin1'));
    return save(key, value, ...rest);
  };
  const options = {
    store: () => store,
    stateLoss: 'accepted',
    shards: 1,
    passivateAfterMs: 2_000,
    deduplicateForMs: hourMs,
  } as const;
  const tills = host.entities(way === 'tell with events' ? recordingTill : savingTill, options);
  const till = caller.entities(Till).get('main');
  await simulation.advance(3_000);
  const send = (given?: ReliableOptions, to: ActorRef<typeof Till> = till): Promise<unknown> =>
    way === 'ask' ? reliable(to).ask.add(undefined, given) : reliable(to).tell.save(undefined, given);
  return {
    simulation,
    tills,
    till,
    snapshots,
    runtimes,
    sendAll: async (count: number, keyPrefix?: string): Promise<void> => {
      for (let at = 0; at < count; at += 1)
        await simulation.settle(send({ key: keyPrefix && `${keyPrefix}${at}` }));
    },
    /**
     * Sends a call whose first reply is lost. The returned function lets it retry, and resolves with its error code.
     * @param isRetryBare - drops the retry's `generatedKey`, as an earlier release or a session before its handshake does
     */
    sendInDoubt: async (
      given?: ReliableOptions,
      isRetryBare = false,
      isRequestLost = false,
    ): Promise<() => Promise<string>> => {
      let first: ReplySink | undefined;
      const lossy = withDelivery(till, Till, (envelope: Envelope) => {
        if (first && isRetryBare) Object.assign(envelope.reply as ReplySink, { generatedKey: undefined });
        first ??= Object.assign(envelope.reply as ReplySink, { resolve() {} });
        return isRequestLost && first === envelope.reply ? 'accepted' : sendEnvelope(till, envelope);
      });
      const result = send(given, lossy.as(Till)).then(
        () => 'ok',
        ({ code }: ActorError) => code,
      );
      await simulation.advance(100);
      return () => {
        first?.reject(new ActorError('ACTOR_LINK_LOST', 'The reply was lost.'));
        return simulation.settle(result);
      };
    },
    /** Sets the clocks forward, and waits until the till is unloaded and the cleanups have run. */
    skip: async (ms: number, which = Object.values(runtimes)): Promise<void> => {
      for (const runtime of which) runtime.jump(ms);
      await simulation.advance(7_000);
    },
    total: () => simulation.settle(till.ask.total()),
    itemCount: async () => {
      const range = { from: Uint8Array.of(0), to: Uint8Array.of(255, 255, 255) };
      return (await store.items.range(range, { limit: 1_000, maxBytes: 1e6 })).items.length;
    },
  };
}

test.each(['a', 'b'] as const)(
  'a retry is judged by its age, also if the clock of node %s is wrong',
  async (name) => {
    for (const offsetMs of [-10 * minuteMs, 10 * minuteMs]) {
      const { sendInDoubt, skip, runtimes, total } = await open('ask');
      await skip(offsetMs, [runtimes[name]]);
      await skip(0);
      const [lost, late] = [await sendInDoubt(undefined, false, true), await sendInDoubt()];
      expect(await lost()).toBe('ok');
      await skip(30 * minuteMs);
      expect([await late(), await total()]).toEqual(['ACTOR_KEY_EXPIRED', 2]);
    }
  },
);

describe.each<Way>(['ask', 'tell', 'tell with events'])('%s', (way) => {
  test('generated keys leave nothing behind, whether the calls are rare or frequent', async () => {
    const { sendAll, skip, itemCount, snapshots, total } = await open(way);
    for (const count of [70, 15, 15, 15, 1]) {
      await sendAll(count);
      await skip(8 * minuteMs);
      expect(await itemCount()).toBe(0);
    }
    if (way !== 'tell with events') expect(snapshots.at(-1)?.length).toBeLessThan(200);
    expect(await total()).toBe(116);
  });

  test('a retry within a long timeout succeeds, and one after its key has expired does not run', async () => {
    const { sendInDoubt, sendAll, skip, total } = await open(way);
    const [short, long] = [await sendInDoubt(), await sendInDoubt({ timeoutMs: 30 * minuteMs })];
    await sendAll(40);
    await skip(29 * minuteMs);
    await sendAll(1);
    expect(await long()).toBe('ok');
    await skip(2 * hourMs);
    expect([await short(), await total()]).toEqual(['ACTOR_KEY_EXPIRED', 43]);
  });

  test('the key of a call that outlasts deduplicateForMs is also retained by count', async () => {
    const { sendInDoubt, sendAll, skip, total } = await open(way);
    const options = { timeoutMs: 3 * hourMs };
    const [retry, bare, short] = [
      await sendInDoubt(options),
      await sendInDoubt(options, true),
      await sendInDoubt(),
    ];
    await skip(2 * hourMs);
    await sendAll(1);
    const known = way === 'ask' ? 'ACTOR_REPLY_EXPIRED' : 'ok';
    expect([await retry(), await bare(), await short(), await total()]).toEqual([
      known,
      known,
      'ACTOR_KEY_EXPIRED',
      4,
    ]);
  });

  test('a key outlasts a clock of its owner that is first behind and then ahead', async () => {
    const { sendInDoubt, sendAll, skip, total, runtimes } = await open(way);
    await skip(-hourMs, [runtimes.a]);
    const retry = await sendInDoubt();
    await skip(2 * hourMs, [runtimes.a]);
    await sendAll(1);
    expect([await retry(), await total()]).toEqual(['ok', 2]);
  });

  test('a retry does not recreate a deleted entity', async () => {
    const { simulation, tills, sendInDoubt, sendAll, skip, total } = await open(way);
    const retry = await sendInDoubt();
    await sendAll(40);
    await skip(0);
    await simulation.settle(tills.delete('main'));
    // The deletion has erased the reply to an ask.
    expect([await retry(), await total()]).toEqual([way === 'ask' ? 'ACTOR_REPLY_EXPIRED' : 'ok', 0]);
  });

  test("a caller's keys outlast deduplicateForMs while they are among the last 1,000", async () => {
    const { sendAll, skip, total } = await open(way);
    await sendAll(40, 'key');
    await skip(59 * minuteMs);
    await sendAll(40, 'key');
    await skip(48 * hourMs);
    const outcome = await sendAll(40, 'key').catch(({ code }: ActorError) => code);
    expect(outcome).toBe(way === 'ask' ? 'ACTOR_REPLY_EXPIRED' : undefined);
    expect(await total()).toBe(40);
  });

  test("a caller's key outlasts the generated keys around it", async () => {
    const { sendAll, skip, total } = await open(way);
    await sendAll(1);
    await sendAll(1, 'key');
    for (const count of [2, 40]) {
      await sendAll(count);
      await skip(2 * hourMs);
    }
    await sendAll(1, 'key').catch((error: unknown) =>
      expect(error).toMatchObject({ code: 'ACTOR_REPLY_EXPIRED' }),
    );
    expect(await total()).toBe(44);
  });
});

test('the key of a reminder is dropped once the reminder is done', async () => {
  const { simulation, till, snapshots, total } = await open('tell');
  for (let round = 0; round < 5; round += 1) {
    await simulation.settle(till.ask.later());
    await simulation.advance(1_000);
  }
  expect([await total(), snapshots.at(-1)?.match(/\$reminder/g)?.length]).toEqual([5, 1]);
});
