// The wire format of the messages by which members exchange their receptionist registrations. Messages omit
// the sender, because the link has authenticated it. Later versions may append fields, and older readers skip
// them.

import { bad, ByteReader, ByteWriter } from '@actor/core/membership';
import { stringMaxBytes } from '../../codec/wire.ts';
import type { RegisteredActor } from './offer.ts';

interface AddressedToIncarnation {
  /**
   * The incarnation of the intended receiver. Channels address only a node id, so a queued message can reach
   * the node's next incarnation, which would misread its sequence number. Earlier releases don't send this
   * field.
   */
  readonly incarnation?: number;
}

/** The registrations that were added or removed since the previous announcement. */
export interface Announcement extends AddressedToIncarnation {
  readonly type: 'announcement';
  /** The sequence number, counted from 1 for each pair of node incarnations. */
  readonly number: number;
  readonly changes: readonly RegistrationChange[];
  /**
   * The topics on which the receiver may have missed a value from the sender. {@link allTopics} stands for
   * every topic.
   */
  readonly lostTopics?: readonly string[];
  /**
   * True if the sender is about to leave, and every value that it published has either arrived or been
   * reported as lost. Subscribers then need not be warned of missed values when the sender leaves. A later
   * announcement may set this back to false.
   */
  readonly isFlushed?: boolean;
}

/** Acknowledges an announcement. */
export interface AnnouncementAck extends AddressedToIncarnation {
  readonly type: 'receipt';
  readonly number: number;
  /**
   * True if the sender has ever published on a topic. Earlier releases omit this field, so its absence also
   * shows that the sender doesn't report lost values.
   */
  readonly hasPublished?: boolean;
}

export interface RegistrationChange {
  /** The id of the registration, by which it is later removed. */
  readonly number: number;
  /** The registered actor, or undefined if the registration was removed. */
  readonly offer: Pick<RegisteredActor, 'key' | 'path' | 'uid'> | undefined;
}

/** The maximum number of changes in one announcement. The rest are sent in the next one. */
export const changesPerAnnouncementMax = 256;
/** A wildcard that stands for every topic. No real topic has an empty name. */
export const allTopics = '';
const version = 1;

export function encodeAnnouncement(message: Announcement | AnnouncementAck): Uint8Array {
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

/**
 * Decodes an announcement of registrations, or its acknowledgement.
 * @throws {@link ActorError} ACTOR_BAD_FRAME if the bytes are malformed.
 */
export function decodeAnnouncement(bytes: Uint8Array): Announcement | AnnouncementAck {
  const input = new ByteReader(bytes);
  if (input.byte() < version) throw bad('its format version is not supported');
  const type = input.byte();
  const number = input.whole();
  if (type === 1) {
    if (input.isDone) return { type: 'receipt', number };
    return { type: 'receipt', number, hasPublished: input.byte() !== 0, ...readReceiverIncarnation(input) };
  }
  if (type !== 0) throw bad('its message type is unknown');
  const changes = input.list(changesPerAnnouncementMax, () => readChange(input));
  if (input.isDone) return { type: 'announcement', number, changes };
  const lostTopics = input.list(changesPerAnnouncementMax, () => input.text(stringMaxBytes));
  const announcement = {
    type: 'announcement',
    number,
    changes,
    lostTopics,
    ...readReceiverIncarnation(input),
  } as const;
  return input.isDone ? announcement : { ...announcement, isFlushed: input.byte() !== 0 };
}

const readReceiverIncarnation = (input: ByteReader): AddressedToIncarnation =>
  input.isDone ? {} : { incarnation: input.whole() };

function readChange(input: ByteReader): RegistrationChange {
  const number = input.whole();
  if (input.byte() === 0) return { number, offer: undefined };
  const key = input.text(stringMaxBytes);
  const path = input.text(stringMaxBytes);
  const uid = input.whole();
  return { number, offer: { key, path, uid: uid === 0 ? undefined : uid - 1 } };
}
