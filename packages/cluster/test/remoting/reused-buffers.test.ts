import { actor, ask, protocol, reliable, stream, tell } from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

const Sink = protocol('sink', {
  first: ask<{ readonly boxes: readonly { readonly bytes: Uint8Array }[] }, number | undefined>(),
  echo: ask<object, object>(),
  fill: ask<number, Uint8Array>(),
  count: stream<void, { readonly bytes: Uint8Array }>(),
  put: tell<Uint8Array>(),
});
const shared = new Uint8Array(1);
const received: (number | undefined)[] = [];
const sink = actor(Sink, {
  on: {
    first: (_ctx, { boxes }) => boxes[0]?.bytes[0],
    echo: (_ctx, value) => value,
    fill: (_ctx, byte) => shared.fill(byte),
    async *count() {
      for (const byte of [1, 2, 3]) yield { bytes: shared.fill(await Promise.resolve(byte)) };
    },
    put: (_ctx, bytes) => void received.push(bytes[0]),
  },
});

let world: World;
let node: ClusterManager;
beforeEach(async () => {
  world = new World();
  [node] = (await world.of('a')) as [ClusterManager];
});
afterEach(() => world.stop());

test('a sender may reuse the buffer of a message to an entity, whether or not the entity is active', async () => {
  const entity = node.entities(sink).get('1');
  for (const byte of [1, 2]) {
    const bytes = Buffer.of(byte);
    const answer = entity.ask.first({ boxes: [{ bytes }] });
    bytes[0] = 9;
    expect(await world.simulation.settle(answer)).toBe(byte);
  }
});

test('an entity may reuse the buffer of a reply or of a stream value', async () => {
  const entity = node.entities(sink).get('1');
  const replies = await world.simulation.settle(Promise.all([1, 2, 3].map((byte) => entity.ask.fill(byte))));
  expect(replies.map((bytes) => bytes[0])).toEqual([1, 2, 3]);
  const values: Uint8Array[] = [];
  const read = async (): Promise<void> => {
    for await (const { bytes } of entity.stream.count()) values.push(bytes);
  };
  await world.simulation.settle(read());
  expect(values.map((bytes) => bytes[0])).toEqual([1, 2, 3]);
});

test('a sender may reuse the buffer of a reliable send', async () => {
  const bytes = Uint8Array.of(1);
  const sent = reliable(node.system.spawn(sink)).tell.put(bytes);
  bytes[0] = 9;
  await world.simulation.settle(sent);
  expect(received).toEqual([1]);
});

test('a message to a spawned actor is not copied', async () => {
  const bytes = Uint8Array.of(1);
  expect(await world.simulation.settle(node.system.spawn(sink).ask.echo(bytes))).toBe(bytes);
});
