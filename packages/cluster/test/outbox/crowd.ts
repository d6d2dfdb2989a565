// A scenario for any store, in which 1,000 failing senders fill one receiver's backlog beside 1,000 healthy ones. All
// results are read from stored states, so a handler that runs twice doesn't change them.

import { type ActorRef, ask, durable, protocol, refuse, reliable, tell, type Undelivered } from '@actor/core';
import { expect } from 'vitest';

type Refusals = { unknown: void };
type Note = readonly [sender: string, number: number];

export const Hub = protocol('hub', {
  note: tell<Note, Refusals>(),
  read: ask<void, { applied: number; outOfOrder: number }>(),
});
export const Spoke = protocol('spoke', {
  send: ask<number>(),
  returned: tell<Undelivered<Note, Refusals>>(),
  read: ask<void, { sent: number; returned: number }>(),
});

/** Defines the receiver. While `isBroken` returns true, it throws for the senders whose ids start with "b". */
export const defineHub = (isBroken: () => boolean) =>
  durable(Hub, {
    state: () => ({ last: {} as Record<string, number>, applied: 0, outOfOrder: 0 }),
    on: {
      note({ state }, [sender, number]) {
        state.applied += 1;
        if (number !== (state.last[sender] ?? 0) + 1) state.outOfOrder += 1;
        state.last[sender] = number;
        if (sender.startsWith('r')) throw refuse(Hub, 'unknown');
        if (sender.startsWith('b') && isBroken()) throw new TypeError('a bug');
      },
      read: ({ state: { applied, outOfOrder } }) => ({ applied, outOfOrder }),
    },
  });

export const spoke = durable(Spoke, {
  state: () => ({ sent: 0, returned: 0 }),
  on: {
    send(ctx, count) {
      for (let left = count; left > 0; left -= 1) {
        ctx.state.sent += 1;
        ctx.outbox(Hub, 'one').tell.note([ctx.entityId, ctx.state.sent], { onFailure: 'returned' });
      }
    },
    returned: ({ state }) => void (state.returned += 1),
    read: ({ state }) => state,
  },
});

export interface CrowdCluster {
  readonly hub: () => ActorRef<typeof Hub>;
  readonly spoke: (id: string) => ActorRef<typeof Spoke>;
  readonly sleep: (ms: number) => Promise<void>;
  /** How long the messages of healthy senders may take. */
  readonly deliveryMaxMs: number;
  readonly deployFix: () => Promise<void> | void;
}

const timeout = { timeoutMs: 120_000 };

export async function checkCrowd({
  hub,
  spoke: spokeOf,
  sleep,
  deliveryMaxMs,
  deployFix,
}: CrowdCluster): Promise<void> {
  /** Calls the senders of a group, 100 at a time, and returns their distinct results. */
  async function callAll(
    prefix: string,
    count: number,
    call: (ref: ActorRef<typeof Spoke>) => Promise<unknown>,
  ) {
    const results = new Set<string>();
    for (let first = 0; first < count; first += 100) {
      const calls = Array.from({ length: 100 }, (_, at) => call(spokeOf(`${prefix}${first + at}`)));
      for (const result of await Promise.all(calls)) results.add(JSON.stringify(result ?? 'ok'));
    }
    return [...results].map((text): unknown => JSON.parse(text));
  }
  async function until(read: () => Promise<unknown>, expected: unknown, withinMs: number): Promise<void> {
    for (
      let leftMs = withinMs;
      leftMs > 0 && JSON.stringify(await read()) !== JSON.stringify(expected);
      leftMs -= 500
    )
      await sleep(500);
    expect(await read()).toEqual(expected);
  }
  const send = (count: number) => (ref: ActorRef<typeof Spoke>) =>
    ref.ask.send(count, timeout).catch(({ code, outcome }: Record<string, string>) => `${code} ${outcome}`);
  const readSpoke = (ref: ActorRef<typeof Spoke>) => reliable(ref).ask.read(undefined, timeout);
  const readHub = () => reliable(hub()).ask.read(undefined, timeout);

  // One message of each sender fails first, so that the backlog is the failing senders' when it fills.
  expect(await callAll('b', 1_000, send(1))).toEqual(['ok']);
  expect(await callAll('first', 100, send(1))).toEqual(['ok']);
  await until(readHub, { applied: 100, outOfOrder: 0 }, deliveryMaxMs);
  expect(await callAll('b', 1_000, send(9))).toEqual(['ok']);

  // The healthy senders get through. Each node has counted the backlog after 100 of their messages.
  expect(await callAll('g', 1_000, send(2))).toEqual(['ok']);
  await until(readHub, { applied: 2_100, outOfOrder: 0 }, deliveryMaxMs);
  expect(await callAll('r', 100, send(2))).toEqual(['ok']);
  await until(() => callAll('r', 100, readSpoke), [{ sent: 2, returned: 2 }], deliveryMaxMs);

  // A rejected send stores neither its message nor its state.
  expect(await callAll('b', 1_000, send(1))).toEqual(['ACTOR_MAILBOX_FULL none']);

  // Each waiting message is applied once, in order, and none is reported as failed.
  await deployFix();
  await until(readHub, { applied: 12_100, outOfOrder: 0 }, 4 * deliveryMaxMs);
  expect(await callAll('b', 1_000, readSpoke)).toEqual([{ sent: 10, returned: 0 }]);
  await sleep(2_000);
  expect(await callAll('b', 100, send(1))).toEqual(['ok']);
  await until(readHub, { applied: 12_200, outOfOrder: 0 }, deliveryMaxMs);
}
