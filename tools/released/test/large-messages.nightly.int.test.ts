// An outbox message that fits only because its Base64 doesn't count is larger than any that df220638 writes. That
// release must still commit and deliver it.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Simulation } from '@actor/core/testkit';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'large-messages-'));
afterAll(() => rmSync(folder, { recursive: true }));
const released = await releasedPackages('df220638', folder);

const inboxOf = ({ core }: typeof current) =>
  core.protocol('inbox', { put: core.tell<Uint8Array>(), lengths: core.ask<void, number[]>() });

test('a released leader commits a message with 990 kB of binary data, and a released entity receives it', async () => {
  const [simulation, fabric] = [new Simulation(), current.transportMemory.memoryFabric()];
  const create = (name: string, { cluster, core, raft }: typeof current) =>
    new cluster.ClusterManager({
      clusterName: 'test',
      ...{ nodeName: name, host: name, port: 1, joinAddresses: ['a:1'] },
      ...{ consensus: raft.raft(), ...(name === 'a' && { bootstrapExpect: 1 }) },
      logger: core.silentLogger,
      runtime: simulation.runtime(name),
      transport: current.transportMemory.memory({ fabric }),
    });
  const [a, b] = [create('a', released), create('b', current)];
  const inbox = released.core.durable(inboxOf(released), {
    state: () => ({ lengths: [] as number[] }),
    on: {
      put: (ctx, { length }) => void ctx.state.lengths.push(length),
      lengths: (ctx) => ctx.state.lengths,
    },
  });
  const inboxes = a.entities(inbox, { store: released.cluster.replicatedState(), stateLoss: 'accepted' });
  const { core, cluster } = current;
  const sender = core.durable(core.protocol('sender', { send: core.ask<number>() }), {
    state: () => ({}),
    on: { send: (ctx, length) => ctx.outbox(inboxOf(current), 'x').tell.put(new Uint8Array(length)) },
  });
  const senders = b.entities(sender, { store: cluster.replicatedState(), stateLoss: 'accepted' });
  await simulation.settle(a.start());
  await simulation.settle(b.start());
  await simulation.advance(5_000);
  const lengths = [550_000, 990_000, 1];
  for (const length of lengths) await simulation.settle(senders.get('x').ask.send(length));
  await simulation.advance(15_000);
  expect(await simulation.settle(inboxes.get('x').ask.lengths())).toEqual(lengths);
});
