// A simulated Raft cluster that serves a steady stream of keyed calls while a test operates it. Like a load balancer,
// it sends each call to a node that is ready. A model says what each wallet must hold in the end.

import { ask, durable, message, protocol, reliable, tell } from '@actor/core';
import { type ConsensusFactory } from '@actor/core/plugin';
import type { Channel } from '@actor/core/plugin';
import { fileStorage, raft } from '@actor/raft';
import { simulatedReplica } from '@actor/storage-lmdb';
import { expect } from 'vitest';
import { type NodeStopOptions, replicatedState } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

const settleAfterMs = 2_000;
const callIntervalMs = 150;
const ids = Array.from({ length: 24 }, (_, number) => `w${number}`);

const Wallet = protocol('wallet', {
  deposit: ask<number, number>(),
  settle: tell<number>(),
  pad: ask<number, void>(),
  read: ask<void, { deposited: number; settled: number }>(),
});
const wallet = durable(Wallet, {
  state: () => ({ deposited: 0, settled: 0, padding: '' }),
  on: {
    deposit(ctx, cents) {
      ctx.remind(`settle-${cents}`, { afterMs: settleAfterMs }, message('settle', cents));
      return (ctx.state.deposited += cents);
    },
    settle: (ctx, cents) => void (ctx.state.settled += cents),
    pad: (ctx, bytes) => void (ctx.state.padding = 'x'.repeat(bytes)),
    read: ({ state: { deposited, settled } }) => ({ deposited, settled }),
  },
});
const index = {
  fields: ({ deposited }: { deposited: number }) => ({ isUsed: deposited > 0 }),
  lists: [['isUsed']],
} as const;

/** Delays each request for a part of a snapshot, so that a copy of a small store takes longer than a call may wait. */
function withSlowSnapshots(consensus: ConsensusFactory): ConsensusFactory {
  return (context) => {
    const snapshots = context.channel('raft-snapshots', 'bulk');
    const receive: Channel['receive'] = (listener) =>
      snapshots.receive((from, bytes) => {
        const copy = Buffer.from(bytes);
        context.runtime.after(900, () => listener(from, copy));
      });
    const slow = new Proxy(snapshots, {
      get(target, key) {
        const value: unknown = key === 'receive' ? receive : Reflect.get(target, key);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
    const channel: typeof context.channel = (name, ...rest) =>
      name === 'raft-snapshots' ? slow : context.channel(name, ...rest);
    return consensus({ ...context, channel });
  };
}

export interface Deployment {
  readonly appVersion?: string;
  readonly isOnDisk?: boolean;
  readonly hasIndex?: boolean;
}

export class ServingCluster extends World {
  readonly #isOnDisk: boolean;
  readonly #log = new LogRecorder();
  readonly #model = new Map(ids.map((id) => [id, 0]));
  readonly #calls: Promise<unknown>[] = [];
  readonly #failures: string[] = [];
  #seeds = '';
  #isCalling = false;

  constructor(isOnDisk: boolean, seed = 1) {
    super(seed);
    this.#isOnDisk = isOnDisk;
  }

  /** Starts one node for each letter. */
  async bootstrap(names: string): Promise<void> {
    this.#seeds = names;
    await Promise.all([...names].map((name) => this.launch(name)));
    for (const name of names) await this.untilReady(name);
  }

  async launch(name: string, { appVersion = '1', isOnDisk = this.#isOnDisk, hasIndex }: Deployment = {}) {
    const log = fileStorage({ dir: 'data', segmentBytes: 262_144 });
    const node = this.make(name, {
      ...this.withRaft(name),
      consensus: withSlowSnapshots(raft({ storage: log, snapshotAfterBytes: 100_000, keepEntries: 5 })),
      joinAddresses: [...this.#seeds].map((seed) => `${seed}.test:1`),
      logger: this.#log.logger,
      appVersion,
    });
    const store = replicatedState({ storage: isOnDisk ? simulatedReplica({ dir: 'states' }) : undefined });
    const wallets = node.entities(wallet, {
      store,
      shards: 12,
      ...(hasIndex === true && { index }),
    });
    await node.start();
    return wallets;
  }

  async shutDown(name: string, options: NodeStopOptions = {}): Promise<void> {
    await this.node(name).stop({ drainMs: 200, ...options });
    this.crash(name);
  }

  /** Writes 800 kB, which is enough to compact the log. */
  async fill(through: string): Promise<void> {
    const wallets = this.node(through).entities(Wallet);
    for (let number = 0; number < 16; number += 1)
      await reliable(wallets.get(`large${number}`)).ask.pad(50_000);
  }

  /** Waits until the node is ready, and returns the reasons that it has given until then. */
  async untilReady(name: string): Promise<string[]> {
    const reasons = new Set<string>();
    for (let waitedMs = 0; !this.#isReady(name); waitedMs += 50) {
      for (const reason of this.node(name).health().reasons) reasons.add(reason);
      if (waitedMs > 60_000) throw new Error(`${name} is not ready: ${[...reasons].join('\n')}`);
      await this.sleep(50);
    }
    return [...reasons];
  }

  /** Waits until the node is ready, and checks that it has reported the progress of a copy. */
  async untilCopied(name: string): Promise<void> {
    const reasons = await this.untilReady(name);
    expect(
      reasons.filter((reason) => /copying the store .* MB received/.test(reason)).length,
    ).toBeGreaterThan(1);
  }

  ownedShards(name: string): number {
    return this.node(name).inspect().shards?.[0]?.owned ?? 0;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.simulation.after(ms, resolve));
  }

  run(body: () => Promise<void>): Promise<void> {
    return this.simulation.settle(body(), { withinMs: 600_000 });
  }

  /** Sends calls while `body` runs. No call may fail, no lease may expire, and the wallets must match the model. */
  async expectNoOutage(body: () => Promise<unknown>): Promise<void> {
    this.#log.lines.length = 0;
    this.#isCalling = true;
    const calling = this.#keepCalling();
    await body();
    await this.sleep(500);
    this.#isCalling = false;
    await calling;
    await Promise.all(this.#calls);
    expect(this.#failures).toEqual([]);
    expect(this.#log.at('warn').filter((line) => line.includes('lease has expired'))).toEqual([]);
    await this.sleep(settleAfterMs + 500);
    const found = await Promise.all(ids.map((id) => this.#walletOf(id).ask.read()));
    expect(found).toEqual(Array.from(this.#model.values(), (sum) => ({ deposited: sum, settled: sum })));
  }

  async #keepCalling(): Promise<void> {
    const random = this.simulation.random('calls');
    while (this.#isCalling) {
      const [id, cents] = [random.pick(ids), this.#calls.length + 1];
      this.#model.set(id, (this.#model.get(id) ?? 0) + cents);
      const call = reliable(this.#walletOf(id)).ask.deposit(cents, { key: `d${cents}`, timeoutMs: 5_000 });
      this.#calls.push(
        call.catch((error: unknown) => this.#failures.push(`call ${cents}: ${String(error)}`)),
      );
      await this.sleep(callIntervalMs);
    }
  }

  #walletOf(id: string) {
    const ready = [...this.seats.keys()].filter((name) => this.#isReady(name));
    return this.node(ready[this.#calls.length % ready.length] ?? 'that is ready')
      .entities(Wallet)
      .get(id);
  }

  #isReady(name: string): boolean {
    return !this.seat(name).runtime.isDead && this.node(name).health().ready;
  }
}
