// Runs the bootstrap protocol under seeded random schedules. Messages are lost, duplicated and reordered,
// nodes restart, start late or lose their disks, and links fail. At most one initial state may be chosen, and
// every node must learn it soon after the faults end. `SEED=7 RUNS=1` replays one run.
import { RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { BootstrapHarness, settleMs } from './bootstrap-harness.ts';

const firstSeed = Number(process.env['SEED'] ?? 1);
const runs = Number(process.env['RUNS'] ?? 200);
const eventsPerRun = 300;

class Schedule {
  readonly #random: RandomStream;
  readonly #harness: BootstrapHarness;
  /** The probability that an event advances a clock. High values make the proposers compete. */
  readonly #tickProbability: number;
  /** The probability that an event restarts a node. Links change at a fifth of this rate. */
  readonly #faultProbability: number;
  /**
   * How many more disks may be wiped while `expect` remains more than half of all disks that ever take part.
   */
  #spareDisks: number;

  constructor(seed: number) {
    this.#random = new RandomStream(seed);
    this.#tickProbability = this.#random.between(0.01, 0.2);
    this.#faultProbability = this.#random.between(0, 0.1);
    const count = 1 + this.#random.below(7);
    const expected = Math.min((count >> 1) + 1 + this.#random.below(3), count);
    this.#spareDisks = expected * 2 - 1 - count;
    const chance = this.#random.fork('backoff');
    this.#harness = new BootstrapHarness(count, { expect: expected, random: () => chance.next() });
    this.#cutLinks();
    for (let n = 1; n <= count; n++) if (this.#random.chance(0.7)) this.#harness.start(n);
  }

  /** Runs the schedule, and returns whether an initial state was chosen before the faults ended. */
  run(): boolean {
    for (let n = 0; n < eventsPerRun; n++) this.#event();
    const isBootstrapped = this.#harness.chosen.size > 0;
    this.#heal();
    return isBootstrapped;
  }

  #event(): void {
    const n = 1 + this.#random.below(this.#harness.nodes.length);
    if (this.#random.chance(this.#tickProbability)) this.#harness.tick(n, this.#random.below(settleMs * 20));
    else if (this.#random.chance(this.#faultProbability)) this.#restartNode(n);
    else if (this.#random.chance(this.#faultProbability / 5)) this.#cutLinks();
    else this.#message();
  }

  #message(): void {
    const { network } = this.#harness;
    const at = this.#random.below(network.length);
    const [post] = this.#random.chance(0.1) ? network.slice(at, at + 1) : network.splice(at, 1);
    if (post !== undefined && this.#random.chance(0.95)) this.#harness.deliver(post);
  }

  #restartNode(n: number): void {
    this.#harness.crash(n);
    if (this.#spareDisks > 0 && this.#random.chance(0.5)) {
      this.#spareDisks--;
      this.#harness.wipe(n);
    }
    if (this.#random.chance(0.8)) this.#harness.start(n);
  }

  /** Cuts random links. This creates partitions, or pairs of nodes that can only reach a third node. */
  #cutLinks(): void {
    const share = this.#random.between(0, 0.8);
    const links = new Map<string, boolean>();
    this.#harness.connect((from, to) => {
      const link = [from, to].sort().join();
      if (!links.has(link)) links.set(link, this.#random.chance(share));
      return links.get(link) === false;
    });
  }

  #heal(): void {
    const harness = this.#harness;
    for (const [at, { isUp }] of harness.nodes.entries()) if (!isUp) harness.start(at + 1);
    harness.connect();
    const isDone = (): boolean => harness.nodes.every(({ charter }) => charter !== undefined);
    for (let ms = 0; ms < settleMs * 60 && !isDone(); ms += settleMs) harness.run(settleMs);
    const charters = harness.nodes.map(({ charter }) => JSON.stringify(charter));
    expect(charters).toEqual(charters.map(() => [...harness.chosen][0]));
  }
}

test(
  'under random faults, the bootstrap chooses at most one initial state and every node learns it',
  () => {
    let bootstrapped = 0;
    for (let seed = firstSeed; seed < firstSeed + runs; seed++) {
      try {
        if (new Schedule(seed).run()) bootstrapped++;
      } catch (error) {
        throw new Error(`the run failed; reproduce it with SEED=${seed} RUNS=1`, { cause: error });
      }
    }
    // Make sure that enough runs bootstrap while faults are still being injected.
    expect(bootstrapped).toBeGreaterThanOrEqual(Math.floor(runs / 4));
  },
  180_000 + runs * 50,
);
