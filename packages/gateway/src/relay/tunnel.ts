// One end of a tunnel that carries a client's connection between two nodes. Packets are sent as tells, which
// may be lost, so they are numbered. A missing packet closes the tunnel, and the client then reconnects and
// resumes its session. Each end reports how much it has forwarded, so that backpressure from a slow client
// reaches the other end.
//
// A real socket absorbs a burst of frames in the kernel's buffer. To match that, a tunnel allows up to
// `burstMaxBytes` in flight as long as the client keeps up.

import type { Runtime } from '@actor/core';
import { closeCodes, type Connection, type ConnectionListener, highWaterMarkBytes } from '../connection.ts';

export interface TunnelPacket {
  readonly n: number;
  readonly frames: readonly string[];
  /**
   * The total size of the frames that the sender of this packet has received and forwarded. It acknowledges
   * those frames.
   */
  readonly taken: number;
  /** True if the sender of this packet has paused acknowledgements because its client reads too slowly. */
  readonly isHeld?: boolean | undefined;
  /** The close code. It is set only on the last packet. */
  readonly closed?: number | undefined;
}

/**
 * A counter that all tunnels of a gateway share. It holds the bytes that they have sent and that are not
 * acknowledged yet. Tunnels whose client reads too slowly are left out.
 */
interface TunnelTraffic {
  bytes: number;
}

export interface TunnelOptions {
  readonly traffic: TunnelTraffic;
  readonly runtime: Pick<Runtime, 'microtask'>;
  /** Sends a packet to the other end. Returns false if it was not accepted. */
  readonly carry: (packet: TunnelPacket) => boolean;
  readonly ended: () => void;
}

const packetMaxBytes = 262_144;
const burstMaxBytes = 1_048_576;
/**
 * The maximum number of unacknowledged bytes that all tunnels of a gateway together may send in bursts. It is
 * half of the default size of the send queue between two nodes, which leaves room for other messages.
 */
const allTunnelsBurstMaxBytes = 4 * 1_048_576;
/** Returns the size of a frame plus a fixed overhead, so that empty frames count too. */
const frameSizeWithOverhead = (text: string): number => text.length + 16;

export class Tunnel implements Connection {
  listener: ConnectionListener | undefined;
  readonly #options: TunnelOptions;
  #pendingFrames: string[] = [];
  #pendingBytes = 0;
  #sentPacketCount = 0;
  #receivedPacketCount = 0;
  #sentBytes = 0;
  #ackedBytes = 0;
  #receivedBytes = 0;
  #bytesAckedToPeer = 0;
  #areAcksPaused = false;
  #arePeerAcksPaused = false;
  #awaitsDrain = false;
  /**
   * The number of bytes that this tunnel currently contributes to the gateway-wide total in `traffic.bytes`.
   */
  #inFlightBytes = 0;
  #isEnded = false;

  constructor(options: TunnelOptions) {
    this.#options = options;
  }

  /** The number of bytes that were sent but not yet forwarded by the other end. */
  get queuedBytes(): number {
    return this.#sentBytes - this.#ackedBytes;
  }

  get isFull(): boolean {
    const { queuedBytes } = this;
    if (queuedBytes < highWaterMarkBytes) return false;
    const isFull =
      this.#arePeerAcksPaused ||
      queuedBytes >= burstMaxBytes ||
      this.#options.traffic.bytes >= allTunnelsBurstMaxBytes;
    this.#awaitsDrain ||= isFull;
    return isFull;
  }

  /**
   * Pauses or resumes acknowledgements to the other end. Pausing them applies backpressure while the client's
   * socket is full.
   */
  setAcksPaused(isHeld: boolean): void {
    const hasChanged = isHeld !== this.#areAcksPaused;
    this.#areAcksPaused = isHeld;
    if (hasChanged || (!isHeld && this.#receivedBytes - this.#bytesAckedToPeer >= highWaterMarkBytes / 4))
      this.#flush();
  }

  send(text: string): void {
    if (this.#isEnded) return;
    this.#sentBytes += frameSizeWithOverhead(text);
    this.#updateTrafficTotal();
    this.#pendingBytes += frameSizeWithOverhead(text);
    if (this.#pendingFrames.push(text) === 1)
      this.#options.runtime.microtask(() => this.#pendingFrames.length > 0 && this.#flush());
    if (this.#pendingBytes >= packetMaxBytes) this.#flush();
  }

  close(code: number): void {
    this.listener = undefined;
    this.#flush(code);
    this.terminate();
  }

  receive({ n, frames, taken, isHeld, closed }: TunnelPacket): void {
    if (n !== this.#receivedPacketCount) return this.#abort();
    this.#receivedPacketCount += 1;
    this.#ackedBytes = taken;
    this.#arePeerAcksPaused = isHeld === true;
    this.#updateTrafficTotal();
    for (const text of frames) {
      this.#receivedBytes += frameSizeWithOverhead(text);
      this.listener?.received(text);
    }
    if (closed !== undefined) return this.terminate(closed);
    this.setAcksPaused(this.#areAcksPaused);
    if (!this.#awaitsDrain || this.isFull) return;
    this.#awaitsDrain = false;
    this.listener?.drained();
  }

  /** Ends the tunnel locally, without notifying the other end. */
  terminate(code: number = closeCodes.broken): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#updateTrafficTotal();
    this.#pendingFrames = [];
    this.#options.ended();
    const { listener } = this;
    this.listener = undefined;
    listener?.closed(code);
  }

  #updateTrafficTotal(): void {
    const inFlight = this.#isEnded || this.#arePeerAcksPaused ? 0 : this.queuedBytes;
    this.#options.traffic.bytes += inFlight - this.#inFlightBytes;
    this.#inFlightBytes = inFlight;
  }

  #abort(): void {
    this.#flush(closeCodes.broken);
    this.terminate();
  }

  #flush(closed?: number): void {
    if (this.#isEnded) return;
    if (!this.#areAcksPaused) this.#bytesAckedToPeer = this.#receivedBytes;
    const packet = {
      n: this.#sentPacketCount,
      frames: this.#pendingFrames,
      taken: this.#bytesAckedToPeer,
      isHeld: this.#areAcksPaused,
      closed,
    };
    this.#sentPacketCount += 1;
    this.#pendingFrames = [];
    this.#pendingBytes = 0;
    // Close in a microtask, so that the `closed` callback doesn't run in the middle of the caller's `send`.
    if (!this.#options.carry(packet) && closed === undefined)
      this.#options.runtime.microtask(() => this.#abort());
  }
}
