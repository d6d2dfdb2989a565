// Random schedules from a seed: messages lost, doubled and reordered, nodes that restart, come late or lose their disk, and links
// that come and go. At most one charter is chosen, whatever happens; and once all is healed, every node has it soon.
// `SEED=7 RUNS=1` replays one.
import { RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { Candidates, settleMs } from './candidates.ts';

const firstSeed = Number(process.env['SEED'] ?? 1);
const runs = Number(process.env['RUNS'] ?? 200);
const eventsPerRun = 300;

class Schedule {
  readonly #random: RandomStream;
  readonly #candidates: Candidates;
  /** How much of what happens is time. With a lot of it the nodes get in each other's way. */
  readonly #haste: number;
  /** How often nodes restart, and links change. */
  readonly #trouble: number;
  /** Disks that may still be lost: those that expect each other are more than half of all that ever take part. */
  #spareDisks: number;

  constructor(seed: number) {
    this.#random = new RandomStream(seed);
    this.#haste = this.#random.between(0.01, 0.2);
    this.#trouble = this.#random.between(0, 0.1);
    const count = 1 + this.#random.below(7);
    const expected = Math.min((count >> 1) + 1 + this.#random.below(3), count);
    this.#spareDisks = expected * 2 - 1 - count;
    const chance = this.#random.fork('backoff');
    this.#candidates = new Candidates(count, { expect: expected, random: () => chance.next() });
    this.#cut();
    for (let n = 1; n <= count; n++) if (this.#random.chance(0.7)) this.#candidates.start(n);
  }

  /** Whether a charter was chosen before all was healed. */
  run(): boolean {
    for (let n = 0; n < eventsPerRun; n++) this.#event();
    const isFounded = this.#candidates.chosen.size > 0;
    this.#heal();
    return isFounded;
  }

  #event(): void {
    const n = 1 + this.#random.below(this.#candidates.nodes.length);
    if (this.#random.chance(this.#haste)) this.#candidates.tick(n, this.#random.below(settleMs * 20));
    else if (this.#random.chance(this.#trouble)) this.#bounce(n);
    else if (this.#random.chance(this.#trouble / 5)) this.#cut();
    else this.#message();
  }

  #message(): void {
    const { network } = this.#candidates;
    const at = this.#random.below(network.length);
    const [post] = this.#random.chance(0.1) ? network.slice(at, at + 1) : network.splice(at, 1);
    if (post !== undefined && this.#random.chance(0.95)) this.#candidates.deliver(post);
  }

  #bounce(n: number): void {
    this.#candidates.crash(n);
    if (this.#spareDisks > 0 && this.#random.chance(0.5)) {
      this.#spareDisks--;
      this.#candidates.wipe(n);
    }
    if (this.#random.chance(0.8)) this.#candidates.start(n);
  }

  /** Some links are cut: that makes parts, or nodes that don't hear each other and both hear a third. */
  #cut(): void {
    const share = this.#random.between(0, 0.8);
    const links = new Map<string, boolean>();
    this.#candidates.connect((from, to) => {
      const link = [from, to].sort().join();
      if (!links.has(link)) links.set(link, this.#random.chance(share));
      return links.get(link) === false;
    });
  }

  #heal(): void {
    const candidates = this.#candidates;
    for (const [at, { isUp }] of candidates.nodes.entries()) if (!isUp) candidates.start(at + 1);
    candidates.connect();
    const isDone = (): boolean => candidates.nodes.every(({ charter }) => charter !== undefined);
    for (let ms = 0; ms < settleMs * 60 && !isDone(); ms += settleMs) candidates.run(settleMs);
    const charters = candidates.nodes.map(({ charter }) => JSON.stringify(charter));
    expect(charters).toEqual(charters.map(() => [...candidates.chosen][0]));
  }
}

test(
  'at most one charter is chosen, and in the end all have it, for random schedules',
  () => {
    let founded = 0;
    for (let seed = firstSeed; seed < firstSeed + runs; seed++) {
      try {
        if (new Schedule(seed).run()) founded++;
      } catch (error) {
        throw new Error(`SEED=${seed} RUNS=1 shows it again`, { cause: error });
      }
    }
    // Schedules in which nothing is founded, or all at once, prove nothing.
    expect(founded).toBeGreaterThanOrEqual(Math.floor(runs / 4));
  },
  10_000 + runs * 50,
);
