// A follower downloads snapshots while disks, links and processes fail. At any moment, each snapshot that it
// has must be exactly what one leader wrote.
import { RandomStream, Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { link, snapshotKey, SnapshotNode, state } from './snapshot-node.ts';

const firstSeed = Number(process.env['SEED'] ?? 1);
const runs = Number(process.env['RUNS'] ?? 20);

class Run {
  readonly #random: RandomStream;
  readonly #leaders: readonly SnapshotNode[];
  readonly #follower: SnapshotNode;
  /** The snapshot contents that leaders wrote, by index. */
  readonly #written = new Map<number, string[]>();
  #leader: SnapshotNode;
  #index = 0;
  /** The index of the installed snapshot, which the follower's log relies on. */
  #installed = 0;
  /** The number of downloads that succeeded, failed and started. Any others were interrupted by a crash. */
  readonly counts = { installed: 0, failed: 0, begun: 0 };

  constructor(seed: number) {
    const simulation = new Simulation({ seed });
    const transfer = { timeoutMs: 60, attemptsMax: 4, backoffMaxMs: 20 };
    const nodes = ['a', 'b', 'c'].map((name) => new SnapshotNode(simulation, name, { transfer }));
    const [first, second, follower] = nodes as [SnapshotNode, SnapshotNode, SnapshotNode];
    this.#random = new RandomStream(`snapshots/${seed}`);
    this.#leaders = [first, second];
    this.#leader = first;
    this.#follower = follower;
  }

  async run(): Promise<void> {
    for (const node of [...this.#leaders, this.#follower]) await node.start();
    await this.#compact();
    for (let step = 0; step < 60; step += 1) {
      await this.#step();
      await this.#follower.advance(this.#random.next() * 40);
    }
    this.#follower.disk.faults.setFull(false);
    this.#follower.disk.faults.failSyncs(0);
    await this.#follower.settle(this.#install(0));
    expect(this.#installed).toBe(this.#index);
    await this.#check();
  }

  async #step(): Promise<void> {
    const random = this.#random;
    const { faults } = this.#follower.disk;
    const what = random.pick(['install', 'install', 'install', 'compact', 'elect', 'crash', 'crash', 'disk']);
    if (what === 'install') void this.#install(random.pick([0, 0.05, 0.3]));
    if (what === 'compact') await this.#compact();
    if (what === 'elect') {
      this.#leader = random.pick(this.#leaders);
      // The new leader has reached the same index and takes its own snapshot.
      await this.#write();
    }
    if (what === 'disk') {
      if (random.chance(0.5)) faults.failSyncs(random.below(2));
      else faults.setFull(random.chance(0.5));
    }
    if (what === 'crash' && random.chance(0.3)) await this.#leader.restart(random.next());
    else if (what === 'crash') {
      await this.#follower.restart(random.pick([undefined, 0, 0.5, 0.9, 1]));
      await this.#check();
    }
  }

  async #compact(): Promise<void> {
    this.#index += 1 + this.#random.below(2);
    await this.#write();
    await this.#leader.settle(this.#leader.store.retain(1, this.#index));
  }

  async #write(): Promise<void> {
    const bytes = state(`${this.#leader.name}${this.#written.size}`, this.#random.below(3_000));
    const texts = this.#written.get(this.#index) ?? [];
    this.#written.set(this.#index, [...texts, bytes.toString()]);
    await this.#leader.write(snapshotKey(this.#index), bytes);
  }

  async #install(loss: number): Promise<void> {
    const index = this.#index;
    const random = this.#random.fork(`link/${this.counts.begun}`);
    const fetch = link(this.#follower, this.#leader, { random, loss, doubles: 0.2 });
    const { store, transfer } = this.#follower;
    this.counts.begun += 1;
    try {
      await transfer.download(snapshotKey(index), fetch);
      this.#installed = Math.max(this.#installed, index);
      this.counts.installed += 1;
      await store.retain(1, this.#installed);
    } catch {
      this.counts.failed += 1;
    }
  }

  async #check(): Promise<void> {
    const found: number[] = [];
    for (const [index, texts] of this.#written) {
      if ((await this.#follower.settle(this.#follower.store.find(snapshotKey(index)))) === undefined)
        continue;
      expect(texts).toContain((await this.#follower.read(snapshotKey(index))).toString());
      found.push(index);
    }
    if (this.#installed > 0) expect(found).toContain(this.#installed);
  }
}

test(
  'a snapshot is installed completely or not at all under random crashes',
  { timeout: 600_000 },
  async () => {
    const counts = { installed: 0, failed: 0, begun: 0 };
    for (let seed = firstSeed; seed < firstSeed + runs; seed += 1) {
      const run = new Run(seed);
      await run.run().catch((error: unknown) => {
        throw new Error(`seed ${seed}`, { cause: error });
      });
      counts.installed += run.counts.installed;
      counts.failed += run.counts.failed;
      counts.begun += run.counts.begun;
    }
    // Make sure that some crashes interrupted work in progress.
    expect(counts.begun - counts.installed - counts.failed).toBeGreaterThan(runs);
    expect(counts.installed).toBeGreaterThan(runs);
  },
);
