// Decides whether a node is impaired, from the time that it has spent behind the other nodes. That time adds up, so a
// fault that comes and goes counts too, and it drains slowly, so that the node doesn't flap. This code has no I/O.

/** The least patience of a node that holds a lock, so that a hiccup which no caller would notice aborts no lock. */
const lockPatienceMs = 6_000;
/** How far the sum can exceed the patience. It makes a node stay away for longer after a longer fault. */
const excessMaxMs = 4_000;
/** The time in which the largest possible sum drains. A node is impaired for at most this long after its fault. */
const recoveryMaxMs = 30_000;
/**
 * A gap between two periods behind drains nothing, if it is shorter than this part of the patience. Packet loss
 * fails the probes of only some rounds, and the others would drain the sum about as fast as it grows.
 */
const shortGapFraction = 0.5;

export interface Patience {
  /** For how long a node without locks may be behind before it counts as impaired. */
  readonly patienceMs: number;
  readonly holdsLock: boolean;
}

export class Verdict {
  #behindMs = 0;
  /** The sum at the end of the last period behind, and the time since then. */
  #peakMs = 0;
  #gapMs = Infinity;
  #isImpaired = false;

  get isImpaired(): boolean {
    return this.#isImpaired;
  }

  /** Adds a period in which the node was behind. */
  recordBehind(ms: number, { patienceMs, holdsLock }: Patience): void {
    if (this.#gapMs < shortGapFraction * patienceMs) this.#behindMs = this.#peakMs;
    this.#peakMs = this.#behindMs = Math.min(this.#behindMs + ms, maxMsOf(patienceMs));
    this.#gapMs = 0;
    this.#isImpaired ||= this.#behindMs >= Math.max(patienceMs, holdsLock ? lockPatienceMs : 0);
  }

  /** Records a fault that is known to have lasted for long enough. */
  recordLastingFault(patience: Patience): void {
    this.recordBehind(Math.max(0, patience.patienceMs - this.#behindMs), patience);
  }

  /** Adds a period in which the node kept up. */
  recordKeptUp(ms: number, { patienceMs }: Patience): void {
    const maxMs = maxMsOf(patienceMs);
    this.#gapMs += ms;
    this.#behindMs = Math.max(0, Math.min(this.#behindMs, maxMs) - (ms * maxMs) / recoveryMaxMs);
    this.#isImpaired &&= this.#behindMs > 0;
  }
}

const maxMsOf = (patienceMs: number): number => Math.max(patienceMs + excessMaxMs, lockPatienceMs);
