// What members tell each other of the actors that are registered with them, and its bytes. Who says it is not in the message:
// the link proved that. A later version appends fields; an older reader passes over them.

import { bad, ByteReader, ByteWriter } from '@actor/core/membership';
import { textMaxBytes } from '../remoting/wire.ts';
import type { Offer } from './offer.ts';

interface Addressed {
  /**
   * The incarnation of the receiver that the message is for. A channel addresses only a node id, so a queued message can reach the next
   * incarnation, which counts from 1 again. Earlier releases don't send it.
   */
  readonly incarnation?: number;
}

/** What has come or gone since the announcement before. */
export interface Announcement extends Addressed {
  readonly type: 'announcement';
  /** Counted from 1 between the same two lives of two nodes. */
  readonly number: number;
  readonly changes: readonly OfferChange[];
  /** Topics of which the sender may have failed to deliver a value to the receiver, or {@link allTopics}. */
  readonly lostTopics?: readonly string[];
  /** The sender is about to leave, and each value that it has published has arrived or been reported as lost. The next announcement may revoke this. */
  readonly isFlushed?: boolean;
}

/** An announcement has arrived. */
export interface Receipt extends Addressed {
  readonly type: 'receipt';
  readonly number: number;
  /** Whether the sender has ever published on a topic. Earlier releases don't say, and don't report lost values either. */
  readonly hasPublished?: boolean;
}

export interface OfferChange {
  /** By which it will be taken back. */
  readonly number: number;
  /** Undefined when it has gone. */
  readonly offer: Pick<Offer, 'key' | 'path' | 'uid'> | undefined;
}

/** So many changes fit into one announcement; what is more goes with the next. */
export const changesMax = 256;
/** Stands for every topic. No topic has an empty name. */
export const allTopics = '';
const version = 1;

export function encodeAnnouncement(message: Announcement | Receipt): Uint8Array {
  const out = new ByteWriter().byte(version);
  if (message.type === 'receipt') {
    out.byte(1).whole(message.number);
    if (message.hasPublished === undefined) return out.finish();
    out.byte(Number(message.hasPublished));
    if (message.incarnation !== undefined) out.whole(message.incarnation);
    return out.finish();
  }
  out.byte(0).whole(message.number);
  out.list(message.changes, ({ number, offer }) => {
    out.whole(number).byte(offer === undefined ? 0 : 1);
    if (offer !== undefined)
      out
        .text(offer.key)
        .text(offer.path)
        .whole(offer.uid === undefined ? 0 : offer.uid + 1);
  });
  if (message.lostTopics !== undefined || message.incarnation !== undefined)
    out.list(message.lostTopics ?? [], (name) => void out.text(name));
  if (message.incarnation === undefined) return out.finish();
  out.whole(message.incarnation);
  if (message.isFlushed !== undefined) out.byte(Number(message.isFlushed));
  return out.finish();
}

/** @throws {@link ActorError} ACTOR_BAD_FRAME */
export function decodeAnnouncement(bytes: Uint8Array): Announcement | Receipt {
  const input = new ByteReader(bytes);
  if (input.byte() < version) throw bad('its version is unknown');
  const type = input.byte();
  const number = input.whole();
  if (type === 1) {
    if (input.isDone) return { type: 'receipt', number };
    return { type: 'receipt', number, hasPublished: input.byte() !== 0, ...readAddress(input) };
  }
  if (type !== 0) throw bad('its type is unknown');
  const changes = input.list(changesMax, () => readChange(input));
  if (input.isDone) return { type: 'announcement', number, changes };
  const lostTopics = input.list(changesMax, () => input.text(textMaxBytes));
  const announcement = { type: 'announcement', number, changes, lostTopics, ...readAddress(input) } as const;
  return input.isDone ? announcement : { ...announcement, isFlushed: input.byte() !== 0 };
}

const readAddress = (input: ByteReader): Addressed => (input.isDone ? {} : { incarnation: input.whole() });

function readChange(input: ByteReader): OfferChange {
  const number = input.whole();
  if (input.byte() === 0) return { number, offer: undefined };
  const key = input.text(textMaxBytes);
  const path = input.text(textMaxBytes);
  const uid = input.whole();
  return { number, offer: { key, path, uid: uid === 0 ? undefined : uid - 1 } };
}
