// Watches the frames that whole nodes of this release send to each other.

import { ask, durable, memoryStateStore, protocol, topic } from '@actor/core';
import type { TransportFactory } from '@actor/core/plugin';
import { expect, onTestFinished, test } from 'vitest';
import { formOf } from '../../src/clustering/remoting/node-protocol.ts';
import { World } from '../world.ts';
import { samples } from './node-message-samples.ts';

const channels = new Set(samples.map(({ protocol }) => protocol.channel));
const counter = durable(protocol('counter', { add: ask<void, number>() }), {
  state: () => ({ count: 0 }),
  on: { add: (ctx) => (ctx.state.count += 1) },
});

test.each([
  ['without a consensus', ['clocks', 'inspections', 'membership', 'services']],
  ['with Raft', ['clocks', 'inspections', 'leases', 'load-reports', 'membership', 'services']],
])('nodes %s send only MessagePack after their handshakes', async (setup, used) => {
  const world = new World();
  onTestFinished(() => world.stop());
  const seen = new Set<string>();
  const watching =
    (create: TransportFactory): TransportFactory =>
    (context) => {
      const transport = create(context);
      const send = transport.send.bind(transport);
      transport.send = (to, frame, lane) => {
        const end = 1 + (frame[0] ?? 0);
        const channel = Buffer.from(frame.subarray(1, end)).toString();
        if (channels.has(channel)) seen.add(`${channel} ${formOf(channel, frame.subarray(end))}`);
        return send(to, frame, lane);
      };
      return transport;
    };
  const configs = Object.fromEntries(
    [...'abc'].map((name) => {
      const config = world.config(name, setup === 'with Raft' ? world.withRaft(name) : {});
      return [name, { ...config, transport: watching(config.transport) }];
    }),
  );
  const nodes = await world.of('abc', {}, configs);
  await world.simulation.advance(100);
  expect(seen).toContain('membership previous');
  seen.clear();

  const store = memoryStateStore();
  const [counters] = nodes.map((node) => node.entities(counter, { store, stateLoss: 'accepted' }));
  await world.simulation.settle(Promise.all([...'123456'].map(async (id) => counters?.get(id).ask.add())));
  world.node('b').subscribe(topic<number>('prices'));
  expect((await world.simulation.settle(world.node('a').inspectAll())).missing).toEqual([]);
  await world.simulation.advance(20_000);
  await world.simulation.settle(world.node('c').stop());

  expect([...seen].filter((one) => one.endsWith('previous'))).toEqual([]);
  expect([...seen]).toEqual(expect.arrayContaining(used.map((channel) => `${channel} current`)));
});
