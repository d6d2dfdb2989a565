// Simulates reliable calls that lose replies or are cancelled, while their hosts crash and change between a release and
// the current code. The model: each call that is not cancelled succeeds and runs once, and no call runs twice.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterManager } from '@actor/cluster';
import { ActorError, reliable } from '@actor/core';
import { sendEnvelope, withDelivery } from '@actor/core/internal';
import { SimulatedFiles, Simulation } from '@actor/core/testkit';
import { afterAll, expect, test } from 'vitest';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

type Packages = typeof current;

const folder = mkdtempSync(join(tmpdir(), 'expiring-keys-'));
afterAll(() => rmSync(folder, { recursive: true }));
const released = await releasedPackages('e2d6e482', folder);

const protocolOf = ({ core: { protocol, ask, tell } }: Packages, name: string) =>
  protocol(name, { add: ask<number, void>(), note: tell<number>(), read: ask<void, number[]>() });

const protocolAt = (at: number) => protocolOf(current, at % 2 === 0 ? 'durable' : 'events');

function host(packages: Packages, node: ClusterManager, isByTime: boolean): void {
  const { durable, entity } = packages.core;
  const options = {
    store: packages.cluster.replicatedState(),
    shards: 3,
    ...(isByTime && { deduplicateBy: 'time' as const }),
  };
  const state = () => ({ calls: [] as number[] });
  type Context = { readonly state: ReturnType<typeof state> };
  const add = (ctx: Context, call: number): void => void ctx.state.calls.push(call);
  const read = (ctx: Context): number[] => [...ctx.state.calls];
  node.entities(durable(protocolOf(packages, 'durable'), { state, on: { add, note: add, read } }), options);
  node.entities(
    entity(protocolOf(packages, 'events'), {
      state,
      apply: ({ calls }, call: number) => void calls.push(call),
      on: { add, note: (ctx, call) => ctx.record(call), read },
    }),
    options,
  );
}

test.each([1, 2, 3])(
  'calls take effect once through deploys and rollbacks (seed %d)',
  async (seed) => {
    const [simulation, fabric] = [new Simulation({ seed }), current.transportMemory.memoryFabric()];
    const dice = simulation.runtime('dice');
    const below = (count: number): number => Math.floor(dice.random() * count);
    const disks = new Map<string, SimulatedFiles>();
    const runtimes = new Map<string, typeof dice>();
    async function start(name: string, packages: Packages): Promise<ClusterManager> {
      const [runtime, disk] = [
        simulation.runtime(name),
        disks.get(name) ?? new SimulatedFiles({ simulation, node: name }),
      ];
      runtime.jump(dice.wallMs() - runtime.wallMs() + below(20_000));
      runtimes.set(name, runtime);
      disks.set(name, disk);
      const node = new packages.cluster.ClusterManager({
        clusterName: 'test',
        nodeName: name,
        host: name,
        port: 1,
        joinAddresses: ['a:1', 'b:1', 'c:1'],
        bootstrapExpect: 3,
        logger: packages.core.silentLogger,
        runtime,
        files: disk.of(runtime),
        transport: current.transportMemory.memory({ fabric }),
        consensus: packages.raft.raft({
          storage: packages.raft.fileStorage({ dir: 'data', segmentBytes: 262_144 }),
        }),
      });
      host(packages, node, packages === current && below(2) === 0);
      await node.start();
      return node;
    }
    const [caller] = await simulation.settle(
      Promise.all([start('a', current), start('b', released), start('c', released)]),
    );
    const refOf = (at: number) => caller.entities(protocolAt(at)).get(`${at}`);
    const succeeded: number[] = [];

    async function send(call: number): Promise<void> {
      const at = below(6);
      const ref = refOf(at);
      let losesReply = below(2) === 0;
      const lossy = withDelivery(ref, protocolAt(at), (envelope) => {
        const { reply } = envelope;
        const lose = () => reply?.reject(new ActorError('ACTOR_LINK_LOST', 'The reply was lost.'));
        if (losesReply && reply?.kind === 'ask')
          reply.resolve = () => void simulation.after(below(20_000), lose);
        losesReply = false;
        return sendEnvelope(ref, envelope);
      });
      const { ask, tell } = reliable(lossy.as(protocolAt(at)));
      const controller = new AbortController();
      if (below(10) === 0) simulation.after(below(5_000), () => controller.abort());
      const options = { key: below(20) === 0 ? `${call}` : undefined, signal: controller.signal };
      try {
        await (at % 2 === 0 && below(3) === 0 ? ask.add(call, options) : tell.note(call, options));
        succeeded.push(call);
      } catch (error) {
        if (error !== controller.signal.reason) throw error;
      }
    }

    for (const [round, packages] of [current, current, released, released, current, current].entries()) {
      await simulation.advance(10_000);
      const calls = Promise.all(
        Array.from({ length: 100 + below(300) }, (_, at) => send(1_000 * round + at)),
      );
      await simulation.advance(below(300));
      const name = round % 2 === 0 ? 'b' : 'c';
      simulation.kill(name);
      fabric.crash({ host: name, port: 1 });
      await simulation.settle(Promise.all([calls, start(name, packages)]));
      const skipMs = below(600_000);
      for (const runtime of [dice, ...runtimes.values()]) runtime.jump(skipMs);
    }
    const handled = (
      await simulation.settle(Promise.all([0, 1, 2, 3, 4, 5].map((at) => refOf(at).ask.read())))
    ).flat();
    expect(new Set(handled).size).toBe(handled.length);
    expect(succeeded.filter((call) => !handled.includes(call))).toEqual([]);
  },
  300_000,
);
