// The gateway's send queue for one client. Replies, stream items and errors are buffered until the client
// acknowledges them, and are resent in order after a reconnect.

import { weightOf } from '@actor/client/wire';
import type { Connection } from '../connection.ts';
import type { Subject } from '../subjects.ts';

interface UnackedFrame {
  readonly text: string;
  readonly isView: boolean;
}

export class SendQueue {
  /** The current connection, or undefined while the client is disconnected. */
  connection: Connection | undefined;
  /** The total size of the unacknowledged frames, including a fixed overhead for each. */
  unackedBytes = 0;
  /** The part of `unackedBytes` that belongs to the values of views. */
  unackedViewBytes = 0;
  readonly subject: Subject;
  /** The unacknowledged frames, or undefined once the session has ended. */
  #unackedFrames: UnackedFrame[] | undefined = [];
  #ackedCount = 0;

  constructor(subject: Subject) {
    this.subject = subject;
  }

  /** True if the connection is full or missing, so optional frames should be held back. */
  get isFull(): boolean {
    return this.connection?.isFull ?? true;
  }

  /** The total number of frames that have been sent with `write`, whether or not they are acknowledged. */
  get writtenFrameCount(): number {
    return this.#ackedCount + (this.#unackedFrames?.length ?? 0);
  }

  get ackedFrameCount(): number {
    return this.#ackedCount;
  }

  /** Sends a frame, and buffers it until the client acknowledges it. */
  write(text: string): void {
    this.#write({ text, isView: false });
  }

  /**
   * Like `write`, for the value of a view.
   * @param bytes - The same text as UTF-8, so that a frame for many clients is encoded only once.
   */
  writeViewValue(text: string, bytes: Uint8Array | undefined): void {
    this.#write({ text, isView: true }, bytes);
  }

  /**
   * Sends a control frame, such as a heartbeat. It is not buffered, and not resent if the connection is lost.
   */
  sendControl(frame: object): void {
    this.connection?.send(JSON.stringify(frame));
  }

  /**
   * Removes the acknowledged frames from the buffer. `count` is the total number of frames that the client
   * has received. Returns false if it is more than was sent, or less than was already acknowledged.
   */
  acknowledge(count: unknown): boolean {
    const unacked = this.#unackedFrames ?? [];
    const added = Number.isInteger(count) ? (count as number) - this.#ackedCount : -1;
    if (added < 0 || added > unacked.length) return false;
    this.#ackedCount += added;
    for (const frame of unacked.splice(0, added)) this.#count(frame, -1);
    return true;
  }

  resend(): void {
    for (const { text } of this.#unackedFrames ?? []) this.connection?.send(text);
  }

  end(): void {
    for (const frame of this.#unackedFrames ?? []) this.#count(frame, -1);
    this.#unackedFrames = undefined;
  }

  #write(frame: UnackedFrame, bytes?: Uint8Array): void {
    if (this.#unackedFrames === undefined) return;
    this.#unackedFrames.push(frame);
    this.#count(frame, 1);
    this.connection?.send(frame.text, bytes);
  }

  #count({ text, isView }: UnackedFrame, sign: 1 | -1): void {
    const weight = sign * weightOf(text);
    this.unackedBytes += weight;
    this.subject.outgoingBytes += weight;
    if (isView) this.unackedViewBytes += weight;
  }
}
