// One end of a client's connection between two nodes. It is made of tells, which may be lost, so they are numbered: a gap closes the tunnel, and the
// client resumes. Each end says how much it has passed on, so that a slow client is as slow at the far end.
//
// A socket absorbs a burst in the kernel's buffer. A tunnel does the same with a larger window, which applies only while the far end's client
// keeps up.

import type { Runtime } from '@actor/core';
import { closeCodes, type Connection, type ConnectionListener, fullBytes } from '../connection.ts';

export interface Cargo {
  readonly n: number;
  readonly frames: readonly string[];
  /** So many characters this end has passed on, in all. */
  readonly taken: number;
  /** The client at this end is behind. Gateways of earlier releases don't say. */
  readonly isHeld?: boolean | undefined;
  /** The close code, with the last cargo. */
  readonly closed?: number | undefined;
}

/** What all tunnels of a gateway have in flight to clients that keep up. */
interface TunnelTraffic {
  bytes: number;
}

export interface TunnelOptions {
  readonly traffic: TunnelTraffic;
  readonly runtime: Pick<Runtime, 'microtask'>;
  /** False when the cargo did not leave. */
  readonly carry: (cargo: Cargo) => boolean;
  readonly ended: () => void;
}

const cargoMaxBytes = 262_144;
const burstMaxBytes = 1_048_576;
/** Half of the default send queue between two nodes, so that bursts to many clients leave room for other messages. */
const allBurstsMaxBytes = 4 * 1_048_576;
/** An empty frame takes room too. */
const sizeOf = (text: string): number => text.length + 16;

export class Tunnel implements Connection {
  listener: ConnectionListener | undefined;
  readonly #options: TunnelOptions;
  #frames: string[] = [];
  #framesBytes = 0;
  #sentCargos = 0;
  #receivedCargos = 0;
  #sent = 0;
  #takenThere = 0;
  #received = 0;
  #reported = 0;
  #isHeld = false;
  #isHeldThere = false;
  #awaitsDrain = false;
  /** This tunnel's share of `traffic`. */
  #inFlight = 0;
  #isEnded = false;

  constructor(options: TunnelOptions) {
    this.#options = options;
  }

  /** What the far end has not passed on. */
  get queuedBytes(): number {
    return this.#sent - this.#takenThere;
  }

  get isFull(): boolean {
    const { queuedBytes } = this;
    if (queuedBytes < fullBytes) return false;
    const isFull =
      this.#isHeldThere || queuedBytes >= burstMaxBytes || this.#options.traffic.bytes >= allBurstsMaxBytes;
    this.#awaitsDrain ||= isFull;
    return isFull;
  }

  /** While it is held, what arrives does not count as passed on. */
  hold(isHeld: boolean): void {
    const hasChanged = isHeld !== this.#isHeld;
    this.#isHeld = isHeld;
    if (hasChanged || (!isHeld && this.#received - this.#reported >= fullBytes / 4)) this.#flush();
  }

  send(text: string): void {
    if (this.#isEnded) return;
    this.#sent += sizeOf(text);
    this.#countTraffic();
    this.#framesBytes += sizeOf(text);
    if (this.#frames.push(text) === 1)
      this.#options.runtime.microtask(() => this.#frames.length > 0 && this.#flush());
    if (this.#framesBytes >= cargoMaxBytes) this.#flush();
  }

  close(code: number): void {
    this.listener = undefined;
    this.#flush(code);
    this.lose();
  }

  receive({ n, frames, taken, isHeld, closed }: Cargo): void {
    if (n !== this.#receivedCargos) return this.#break();
    this.#receivedCargos += 1;
    this.#takenThere = taken;
    this.#isHeldThere = isHeld === true;
    this.#countTraffic();
    for (const text of frames) {
      this.#received += sizeOf(text);
      this.listener?.received(text);
    }
    if (closed !== undefined) return this.lose(closed);
    this.hold(this.#isHeld);
    if (!this.#awaitsDrain || this.isFull) return;
    this.#awaitsDrain = false;
    this.listener?.drained();
  }

  /** The far end is gone. */
  lose(code: number = closeCodes.broken): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#countTraffic();
    this.#frames = [];
    this.#options.ended();
    const { listener } = this;
    this.listener = undefined;
    listener?.closed(code);
  }

  #countTraffic(): void {
    const inFlight = this.#isEnded || this.#isHeldThere ? 0 : this.queuedBytes;
    this.#options.traffic.bytes += inFlight - this.#inFlight;
    this.#inFlight = inFlight;
  }

  #break(): void {
    this.#flush(closeCodes.broken);
    this.lose();
  }

  #flush(closed?: number): void {
    if (this.#isEnded) return;
    if (!this.#isHeld) this.#reported = this.#received;
    const cargo = {
      n: this.#sentCargos,
      frames: this.#frames,
      taken: this.#reported,
      isHeld: this.#isHeld,
      closed,
    };
    this.#sentCargos += 1;
    this.#frames = [];
    this.#framesBytes = 0;
    // Not at once: whoever sends does not expect to hear of the end in the midst of it.
    if (!this.#options.carry(cargo) && closed === undefined)
      this.#options.runtime.microtask(() => this.#break());
  }
}
