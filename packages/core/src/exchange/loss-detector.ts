// Tells lost batches from late ones, on a channel that keeps frames in order. A timeout can't do that: the
// batch may still be in the transport's queue, a socket buffer or a proxy, and a copy would only lengthen
// that queue.
//
// A batch is lost if a later frame has arrived without it. The peer shows that in two ways. It reports a gap
// in the batches that it has received. It also echoes a one-bit mark, which the sender flips at a timeout:
// once the flip is echoed, all earlier frames have left every queue on their way.
//
// A reordered frame can cause a needless copy or a further timeout, but never affects what is delivered.

const markBit = 1;
const echoBit = 2;
const probeBit = 4;
const gapBit = 8;

/** Returns true if the frame with these bits is a probe, which must be acknowledged at once. */
export const isProbe = (bits: number): boolean => (bits & probeBit) !== 0;

export class LossDetector {
  #mark = false;
  #peerMark = false;
  #isEchoAwaited = false;
  #markedSequence = 0;
  #highestResentSequence = 0;
  #isLosing = false;

  /** True from when a batch has proved lost on this link until one has proved late. */
  get isLosing(): boolean {
    return this.#isLosing;
  }

  /** The last batch that is known to have left the channel, whether it arrived or not. */
  get settledSequence(): number {
    return this.#isEchoAwaited ? 0 : this.#markedSequence;
  }

  /** Returns the bits for an outgoing frame. */
  bits(asProbe: boolean, hasGap: boolean): number {
    const marks = (this.#mark ? markBit : 0) | (this.#peerMark ? echoBit : 0);
    return marks | (asProbe ? probeBit : 0) | (hasGap ? gapBit : 0);
  }

  recordResend(sequence: number): void {
    this.#highestResentSequence = Math.max(this.#highestResentSequence, sequence);
  }

  /** Flips the mark, unless the previous flip has not been echoed yet. */
  recordTimeout(lastSentSequence: number): void {
    if (this.#isEchoAwaited) return;
    this.#mark = !this.#mark;
    this.#isEchoAwaited = true;
    this.#markedSequence = lastSentSequence;
  }

  /** Forgets the losses of the previous link, because all its unacknowledged batches are sent again. */
  linkUp(): void {
    this.#markedSequence = 0;
    this.#isLosing = false;
  }

  /**
   * Returns `lost` if a frame shows that the batch after `ack` is lost, and `late` if it acknowledges a batch
   * that had timed out needlessly.
   * @param previousAck - the highest acknowledgement before this frame
   */
  receive(bits: number, ack: number, previousAck: number): 'lost' | 'late' | undefined {
    if (ack < previousAck) return undefined;
    this.#peerMark = (bits & markBit) !== 0;
    const isEcho = this.#isEchoAwaited && ((bits & echoBit) !== 0) === this.#mark;
    if (isEcho) this.#isEchoAwaited = false;
    // Ignore a gap while a resent batch is unacknowledged, because that copy may still be on its way.
    const isGap = (bits & gapBit) !== 0 && ack >= this.#highestResentSequence;
    const isLost = isGap || (isEcho && ack < this.#markedSequence);
    const isLate = this.#isEchoAwaited && ack > previousAck;
    if (!isLost && !isLate) return undefined;
    this.#isLosing = isLost;
    return isLost ? 'lost' : 'late';
  }
}
