// A batch of envelopes that are sent in one frame. It is retained until the peer acknowledges it.
//
// This file avoids object and array literals for performance. After a burst of messages, V8 decides that the
// objects from a literal are long-lived, and allocates them directly in the old generation (pretenuring). A
// discarded batch there would keep its messages, payloads and promises alive until the next major garbage
// collection.

import type { Buffer } from 'node:buffer';
import type { Envelope, OpenRequest } from '@actor/core/internal';
import { keepShape } from '@actor/core/plugin';
import type { RemoteRecipient } from './remote-recipient.ts';

/** A finished batch, with the messages and requests to settle once it is acknowledged or lost. */
export class Batch {
  /** The frame: reserved space for the channel and the header, followed by the envelopes. */
  readonly frame: Buffer;
  /** The payload of the last envelope, if it is sent without being copied into the frame. */
  readonly trailingPayload: Uint8Array | undefined;
  /**
   * The messages to report if the batch is lost, as a flat list: recipient, envelope, recipient, envelope, …
   */
  readonly messages: readonly (RemoteRecipient | Envelope)[];
  readonly requests: readonly OpenRequest[];
  /** True if the batch ends with a part of a large payload. */
  readonly hasLargePayloadPart: boolean;
  /** The bytes that the batch holds of each of the `SendBudgets`. */
  readonly budgetBytes: readonly number[];
  /** True once the channel has accepted the batch. */
  sent = false;
  /** True if the channel has accepted the batch more than once. */
  wasResent = false;

  constructor(
    frame: Buffer,
    tail: Uint8Array | undefined,
    messages: readonly (RemoteRecipient | Envelope)[],
    requests: readonly OpenRequest[],
    hasPart: boolean,
    budgetBytes: readonly number[],
  ) {
    this.frame = frame;
    this.trailingPayload = tail;
    this.messages = messages;
    this.requests = requests;
    this.hasLargePayloadPart = hasPart;
    this.budgetBytes = budgetBytes;
  }
}

keepShape(Batch);

const emptyArray: readonly never[] = [];

/**
 * Returns a new empty array. It avoids an array literal, whose arrays V8 may start to allocate directly in
 * the old generation (pretenuring).
 */
export const createEmptyArray = <T>(): T[] => emptyArray.slice();
