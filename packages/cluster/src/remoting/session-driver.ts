// Takes what waits in the outbox through the session to the channel. All that is written within a turn leaves in one frame,
// and no timer belongs to a message: there is one per session, set only while something is due.

import { Buffer } from 'node:buffer';
import type { NodeId, Runtime, Timer } from '@actor/core';
import { afterReactions, type Channel } from '@actor/core/plugin';
import type { Batch } from './batch.ts';
import { backlogMaxBytes, type RemotingLimits } from './limits.ts';
import { Outbox, type OutboxOptions } from './outbox.ts';
import { partsMax } from './parts.ts';
import { type OutboundFrame, Session } from './session.ts';
import { type ActorMessage, frameHeaderBytes, writeHeader } from './wire.ts';

export interface SessionDriverOptions extends Omit<OutboxOptions, 'channelHeadBytes' | 'onWritten'> {
  readonly channel: Channel;
  readonly runtime: Runtime;
  readonly nodeId: NodeId;
  readonly incarnation: number;
  readonly ownIncarnation: number;
  readonly number: number;
  /** What goes behind the header of a frame without a batch. */
  readonly handshake: Uint8Array;
  /** Whether the peer puts large payloads together. It is asked after the handshake. */
  readonly takesParts: () => boolean;
  /** The peer acknowledges nothing, and too much waits for it. */
  readonly onStalled: () => void;
}

export class SessionDriver {
  readonly outbox: Outbox;
  readonly #options: SessionDriverOptions;
  readonly #session: Session<Batch>;
  #backlogMaxBytes: number;
  /** Parts of large payloads that are not acknowledged. */
  #partsUnderWay = 0;
  #isStalled = false;
  #isScheduled = false;
  #timer: Timer | undefined;
  #timerAt = Infinity;
  #isEnded = false;

  constructor(options: SessionDriverOptions) {
    this.#options = options;
    this.#session = new Session(options.limits);
    this.#backlogMaxBytes = backlogMaxBytes(options.limits);
    this.outbox = new Outbox({
      ...options,
      channelHeadBytes: options.channel.headBytes,
      // Until then all that waits may have to move to another session.
      takesParts: () => this.isEstablished && options.takesParts(),
      onWritten: () => this.written(),
    });
    this.schedule();
  }

  get isEstablished(): boolean {
    return this.#session.isEstablished;
  }

  /** Everything written has been acknowledged. */
  get isIdle(): boolean {
    return this.#session.idle && this.outbox.bytes + this.outbox.largeBytes === 0;
  }

  /** What waits for the peer. */
  get bytes(): number {
    return this.#session.bytes + this.outbox.bytes + this.outbox.largeBytes;
  }

  /** Whether the window has room for what waits in the outbox. */
  get hasRoom(): boolean {
    return this.#session.hasRoom(this.outbox.bytes);
  }

  /** Something waits in the outbox. */
  written(): void {
    if (!this.outbox.isFull) {
      this.schedule();
      return;
    }
    // Control messages go on beyond the window, but not beyond the size of a frame.
    this.#offer();
    this.#transmit();
  }

  /** Frames leave when the code that runs now, and the promise reactions that follow it, are done. */
  schedule(): void {
    if (this.#isScheduled || this.#isEnded) return;
    this.#isScheduled = true;
    afterReactions(this.#options.runtime, this.#flush);
  }

  /** Frames leave now. */
  #transmit(): void {
    const now = this.#options.runtime.monotonicMs();
    for (let frame; (frame = this.#session.poll(now)) !== undefined;) {
      if (!this.#send(frame)) {
        this.#session.refused(frame, now);
        break;
      }
    }
    this.#arm(now);
  }

  limit(limits: RemotingLimits): void {
    this.#session.limit(limits);
    this.outbox.windowMaxBytes = limits.windowMaxBytes;
    // What waits already must not end the session.
    this.#backlogMaxBytes = Math.max(this.#backlogMaxBytes, backlogMaxBytes(limits));
    this.schedule();
  }

  linkUp(): void {
    this.#session.linkUp();
    this.schedule();
  }

  /**
   * The frames to act on the batches of; undefined for a frame that no honest peer sends. `schedule` must follow, behind
   * what they lead to, so that one frame carries it all.
   */
  receive(header: ActorMessage, frame: Buffer, now: number): readonly Uint8Array[] | undefined {
    const { sequence, ack, greeting } = header;
    const batch = sequence === 0 ? undefined : frame;
    const received = this.#session.receive({ sequence, ack, greeting, batch }, now);
    if (received === undefined) return undefined;
    for (const acked of received.acked) {
      if (acked.hasPart) this.#partsUnderWay -= 1;
      raise(acked, 'sent', 'delivered');
    }
    return received.batches;
  }

  /** Ends the session: what never left this node, and what may or may not have arrived. */
  end(): { readonly unsent: readonly Batch[]; readonly unknown: readonly Batch[] } {
    this.#offer();
    this.#isEnded = true;
    this.#timer?.cancel();
    return this.#session.end();
  }

  readonly #flush = (): void => {
    if (this.#isEnded) return;
    this.#isScheduled = false;
    this.#collect();
    this.#transmit();
  };

  #collect(): void {
    this.outbox.mentionBegun();
    if (!this.hasRoom) return;
    this.#offer();
    // Few at a time: a small message waits for those that are under way.
    while (this.#partsUnderWay < partsMax && this.outbox.part()) {
      this.#partsUnderWay += 1;
      this.#offer();
    }
  }

  /** Hands the session what was written, as one batch. */
  #offer(): void {
    const batch = this.outbox.take();
    if (batch === undefined) return;
    this.#session.offer(batch, batch.frame.length + (batch.tail?.length ?? 0));
    if (this.#isStalled || this.#session.bytes <= this.#backlogMaxBytes) return;
    this.#isStalled = true;
    // Not now: whoever writes may be in the midst of something.
    const { runtime, onStalled } = this.#options;
    runtime.microtask(() => {
      if (!this.#isEnded) onStalled();
    });
  }

  #send({ sequence, ack, greeting, batch }: OutboundFrame<Batch>): boolean {
    const { channel, nodeId, incarnation, ownIncarnation, number } = this.#options;
    // What was given to the channel once is its own: the same again is a copy.
    const frame = batch === undefined ? this.#room() : batch.sent ? Buffer.from(batch.frame) : batch.frame;
    writeHeader(frame, channel.headBytes, {
      type: 'actor',
      session: number,
      from: ownIncarnation,
      to: incarnation,
      sequence,
      ack,
      greeting,
    });
    if (!channel.sendInPlace(nodeId, frame, batch?.tail)) return false;
    if (batch?.sent === false) {
      batch.sent = true;
      raise(batch, 'queued', 'sent');
    }
    return true;
  }

  /** For a frame without a batch. */
  #room(): Buffer {
    const { channel, handshake } = this.#options;
    const start = channel.headBytes + frameHeaderBytes;
    const frame = Buffer.alloc(start + handshake.length);
    frame.set(handshake, start);
    return frame;
  }

  #arm(now: number): void {
    const at = this.#session.timerAt();
    if (this.#isEnded || at >= this.#timerAt || at === Infinity) return;
    this.#timer?.cancel();
    this.#timerAt = at;
    this.#timer = this.#options.runtime.after(Math.max(0, at - now), () => {
      this.#timerAt = Infinity;
      this.#session.wake(this.#options.runtime.monotonicMs());
      this.#transmit();
    });
  }
}

function raise({ requests }: Batch, from: 'queued' | 'sent', to: 'sent' | 'delivered'): void {
  for (const { sink } of requests) if (sink.stage === from) sink.stage = to;
}
