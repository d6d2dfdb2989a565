// Envelopes that travel together, and whom they concern. A batch lives until the other side has acknowledged it.
//
// It is made without literals. V8 learns from a burst of messages that what a literal makes lives long, and makes it among the old
// objects from then on. Each dead one there keeps its messages, payloads and promises from being collected as young ones.

import type { Buffer } from 'node:buffer';
import { type Envelope, keepShape, type OpenRequest } from '@actor/core/plugin';
import type { RemoteRecipient } from './remote-recipient.ts';

/** A closed batch and what has to be settled when its fate is known. */
export class Batch {
  /** Room for the channel and for the header, then the envelopes. */
  readonly frame: Buffer;
  /** The payload of the last envelope, when it was not copied. */
  readonly tail: Uint8Array | undefined;
  /** Messages that are accounted for when they are lost: recipient, envelope, recipient, envelope, … */
  readonly messages: readonly (RemoteRecipient | Envelope)[];
  readonly requests: readonly OpenRequest[];
  /** It ends with a part of a large payload. */
  readonly hasPart: boolean;
  /** The channel has taken it. */
  sent = false;

  constructor(
    frame: Buffer,
    tail: Uint8Array | undefined,
    messages: readonly (RemoteRecipient | Envelope)[],
    requests: readonly OpenRequest[],
    hasPart: boolean,
  ) {
    this.frame = frame;
    this.tail = tail;
    this.messages = messages;
    this.requests = requests;
    this.hasPart = hasPart;
  }
}

keepShape(Batch);

const none: readonly never[] = [];

/** An empty array that no literal has made. */
export const newList = <T>(): T[] => none.slice();
