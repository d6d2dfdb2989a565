// The state of one link that is up. Each lane has its own `Session`, which orders, acknowledges and
// retransmits the lane's segments, so a full or lossy lane doesn't delay another. It has no I/O: the caller
// passes the time, and sends what `poll` returns.

import { Session } from '../exchange/session.ts';
import type { Lane } from '../plugin/lane.ts';
import { LaneQueues, lanes } from '../plugin/lane-queues.ts';
import type { PeerIdentity } from '../runtime/node.ts';
import { FrameJoiner, FrameSplitter } from './frame-stream.ts';
import { type Data, dataHeaderMaxBytes, type Introduction, type Tokens } from './packets.ts';

export interface LinkLimits {
  readonly packetMaxBytes: number;
  readonly frameMaxBytes: number;
  readonly queueMaxBytes: number;
  readonly windowMaxBytes: number;
  readonly retransmitMinMs: number;
  readonly retransmitMaxMs: number;
}

/** Bounds the packets in flight however small they are, because each takes a slot in the carrier's buffers. */
const windowMaxFrames = 64;
const ackDelayMs = 5;

interface LaneState {
  readonly session: Session<Uint8Array>;
  readonly splitter: FrameSplitter;
  readonly joiner: FrameJoiner;
  /** The ticks for which the lane has waited for an acknowledgement. */
  stuckTicks: number;
}

export class Link {
  /** The tokens of this link's outgoing packets. */
  readonly tokens: Tokens;
  readonly peer: PeerIdentity;
  readonly queues: LaneQueues;
  /** The peer's latest statement about itself. */
  introduction: Introduction;
  /** The ticks since the peer's last packet. */
  silentTicks = 0;
  /** The time at which the peer last acknowledged a segment. */
  acknowledgedAtMs: number = -Infinity;
  readonly #segmentMaxBytes: number;
  readonly #lanes: Readonly<Record<Lane, LaneState>>;

  constructor(tokens: Tokens, introduction: Introduction, limits: LinkLimits) {
    this.tokens = tokens;
    this.peer = introduction.identity;
    this.queues = new LaneQueues(limits.queueMaxBytes);
    this.introduction = introduction;
    this.#segmentMaxBytes = limits.packetMaxBytes - dataHeaderMaxBytes;
    this.#lanes = { control: createLane(limits), user: createLane(limits), bulk: createLane(limits) };
  }

  /** True if the peer has acknowledged every frame. */
  get isDrained(): boolean {
    const isIdle = ({ session, splitter }: LaneState): boolean => session.isIdle && splitter.bytes === 0;
    return this.queues.isEmpty && Object.values(this.#lanes).every(isIdle);
  }

  /** Counts a tick, and returns for how many ticks the peer has been silent or a lane has been stuck. */
  tick(): number {
    const states = Object.values(this.#lanes);
    for (const state of states) if (!state.session.isIdle) state.stuckTicks += 1;
    this.silentTicks += 1;
    return Math.max(this.silentTicks, ...states.map(({ stuckTicks }) => stuckTicks));
  }

  /**
   * Returns the frames that the packet completes, in order.
   * @throws {@link ActorError} ACTOR_BAD_FRAME if the lane's stream is invalid, so that the link is unusable.
   */
  receive({ lane, sequence, ack, segment, probeBits }: Data, nowMs: number): readonly Uint8Array[] {
    const state = this.#lanes[lane];
    const batch = sequence === 0 ? undefined : segment;
    const result = state.session.receive({ sequence, ack, greeting: false, probeBits, batch }, nowMs);
    if (result === undefined) return [];
    this.silentTicks = 0;
    if (result.acked.length > 0) [state.stuckTicks, this.acknowledgedAtMs] = [0, nowMs];
    return result.batches.flatMap((bytes) => state.joiner.add(bytes));
  }

  /** Returns the packets that are due, those of higher-priority lanes first. */
  poll(nowMs: number): readonly Data[] {
    const packets: Data[] = [];
    for (const lane of lanes) {
      const { session } = this.#lanes[lane];
      this.#fillWindow(lane);
      session.handleRetransmitTimeout(nowMs);
      for (let frame; (frame = session.poll(nowMs)) !== undefined;) {
        const { sequence, ack, probeBits = 0, batch: segment = new Uint8Array() } = frame;
        packets.push({ kind: 'data', ...this.tokens, lane, sequence, ack, segment, probeBits });
      }
    }
    return packets;
  }

  /** Returns the time at which `poll` is due if nothing is queued or received until then, or Infinity. */
  nextDeadlineMs(): number {
    return Math.min(...lanes.map((lane) => this.#lanes[lane].session.nextDeadlineMs()));
  }

  #fillWindow(lane: Lane): void {
    const { session, splitter } = this.#lanes[lane];
    const maxBytes = this.#segmentMaxBytes;
    while (session.hasWindowCapacity(maxBytes)) {
      for (let frames; splitter.bytes < maxBytes && (frames = this.queues.take(lane, maxBytes)).length > 0;)
        for (const frame of frames) splitter.add(frame);
      if (splitter.bytes === 0) return;
      const segment = splitter.take(maxBytes);
      session.enqueueBatch(segment, segment.length);
    }
  }
}

function createLane(limits: LinkLimits): LaneState {
  const reorderLimits = { reorderMaxBytes: limits.windowMaxBytes, reorderMaxFrames: windowMaxFrames };
  const session = new Session<Uint8Array>({ ...limits, ...reorderLimits, windowMaxFrames, ackDelayMs });
  // The link's handshake replaces that of the session, so its greeting is discarded and counts as answered.
  session.poll(0);
  session.receive({ sequence: 0, ack: 0, greeting: false, batch: undefined }, 0);
  session.enableProbes();
  return {
    session,
    splitter: new FrameSplitter(),
    joiner: new FrameJoiner(limits.frameMaxBytes),
    stuckTicks: 0,
  };
}
