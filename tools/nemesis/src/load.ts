// Makes client calls at a fixed rate, whether or not earlier calls have returned, and audits them round by round.
import type { RandomStream } from '@actor/core/testkit';
import { Audit } from './audit.ts';
import type { Cluster } from './cluster/cluster.ts';
import type { History } from './history.ts';
import { Round } from './round.ts';

const roundMs = 30_000;
const tickMs = 100;

export class Load {
  readonly #cluster: Cluster;
  readonly #history: History;
  readonly #random: RandomStream;
  /** The rounds whose audit has not started, the current one first. */
  readonly #rounds: Round[] = [];
  readonly #audits: Promise<void>[] = [];
  #roundCount = 0;
  #timers: readonly NodeJS.Timeout[] = [];

  constructor(cluster: Cluster, history: History, random: RandomStream) {
    this.#cluster = cluster;
    this.#history = history;
    this.#random = random;
  }

  start(callsPerSecond: number): void {
    let dueCalls = 0;
    const tick = (): void => {
      dueCalls += (callsPerSecond * tickMs) / 1_000;
      for (; dueCalls >= 1; dueCalls -= 1) this.#rounds[0]?.startCall();
    };
    this.#startRound();
    this.#timers = [setInterval(tick, tickMs), setInterval(() => this.#startRound(), roundMs)];
  }

  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  /** Audits the remaining rounds, and resolves when all audits are done. */
  async auditAll(): Promise<void> {
    this.#auditAllBut(0);
    await Promise.all(this.#audits);
  }

  #startRound(): void {
    this.#rounds.unshift(new Round(this.#roundCount, this.#cluster, this.#history, this.#random));
    this.#roundCount += 1;
    // A round is idle for the length of the next one, so that its entities are passivated before the audit.
    this.#auditAllBut(2);
  }

  #auditAllBut(count: number): void {
    for (const round of this.#rounds.splice(count))
      this.#audits.push(new Audit(round, this.#cluster, this.#history).run());
  }
}
