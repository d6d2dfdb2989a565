// Decides which faults a run has, in which order and for how long. The seed fixes all of that.
import { RandomStream } from '@actor/core/testkit';
import { type Fault, faults } from './faults.ts';
import type { Options } from './options.ts';

const defaultLeaseMs = { raft: 2_000, postgres: 10_000 };

interface ScheduledFault {
  readonly name: string;
  readonly fault: Fault;
  readonly durationMs: number;
  /** The stream for the fault's own choices. */
  readonly random: RandomStream;
}

export class Schedule {
  readonly #faults: readonly (readonly [string, Fault])[];
  readonly #random: RandomStream;
  readonly #failoverMs: number;
  #remaining: (readonly [string, Fault])[] = [];
  #count = 0;

  /** @throws TypeError if the options name a fault that this run can't have. */
  constructor({ consensus, hasDatabase, isOnDisk, faultNames, leaseMs, seed }: Options) {
    const has = { raft: consensus === 'raft', disk: isOnDisk, database: hasDatabase, standby: hasDatabase };
    const possible = Object.entries(faults).filter(([, { needs }]) => needs === undefined || has[needs]);
    const names = possible.map(([name]) => name);
    const unknown = faultNames?.find((name) => !names.includes(name));
    if (unknown !== undefined)
      throw new TypeError(`This run has no fault "${unknown}". Choose from ${names.join(', ')}.`);
    this.#faults = possible.filter(([name]) => faultNames?.includes(name) ?? true);
    this.#random = new RandomStream(seed).fork('faults');
    this.#failoverMs = 1.2 * (leaseMs ?? defaultLeaseMs[consensus]) + 2_000;
  }

  get needsStandby(): boolean {
    return this.#faults.some(([, { needs }]) => needs === 'standby');
  }

  /** Returns the next fault. Every fault occurs once before any occurs again. */
  next(): ScheduledFault {
    if (this.#remaining.length === 0) this.#remaining = this.#random.shuffle(this.#faults);
    const [name, fault] = this.#remaining.pop() as readonly [string, Fault];
    this.#count += 1;
    const random = this.#random.fork(String(this.#count));
    const failovers = random.chance(0.5) ? random.between(0.1, 1) : random.between(1, 1.5);
    return { name, fault, random, durationMs: Math.round(failovers * this.#failoverMs) };
  }
}
