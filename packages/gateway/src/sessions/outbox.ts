// The frames to one client. Counted ones stay until the client has seen them, and the next connection gets them again, in their order.

import { weightOf } from '@actor/client/wire';
import type { Connection } from '../connection.ts';
import type { Subject } from '../subjects.ts';

export class Outbox {
  /** Undefined while the session is cut. */
  connection: Connection | undefined;
  /** The weight of what the client has not seen. */
  bytes = 0;
  readonly subject: Subject;
  /** Undefined once the session has ended. */
  #unseen: string[] | undefined = [];
  #seen = 0;

  constructor(subject: Subject) {
    this.subject = subject;
  }

  /** What need not be sent should not be, for now. */
  get isFull(): boolean {
    return this.connection?.isFull ?? true;
  }

  /** How many counted frames there were. */
  get written(): number {
    return this.#seen + (this.#unseen?.length ?? 0);
  }

  /** A counted frame. */
  write(text: string): void {
    if (this.#unseen === undefined) return;
    this.#unseen.push(text);
    this.#weigh(weightOf(text));
    this.connection?.send(text);
  }

  /** A frame that is not counted, and is lost with its connection. */
  say(frame: object): void {
    this.connection?.send(JSON.stringify(frame));
  }

  /** False for a count that no client can have reached, or has passed before. */
  acknowledge(count: unknown): boolean {
    const unseen = this.#unseen ?? [];
    const added = Number.isInteger(count) ? (count as number) - this.#seen : -1;
    if (added < 0 || added > unseen.length) return false;
    this.#seen += added;
    for (const text of unseen.splice(0, added)) this.#weigh(-weightOf(text));
    return true;
  }

  repeat(): void {
    for (const text of this.#unseen ?? []) this.connection?.send(text);
  }

  end(): void {
    this.#unseen = undefined;
    this.#weigh(-this.bytes);
  }

  #weigh(bytes: number): void {
    this.bytes += bytes;
    this.subject.outgoingBytes += bytes;
  }
}
