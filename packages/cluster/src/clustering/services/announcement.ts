// The messages by which members exchange their receptionist registrations. They omit the sender, because the link has
// authenticated it.

import { stringMaxBytes } from '../../codec/wire.ts';
import type { RegisteredActor } from './offer.ts';
import * as schema from '../../codec/schema.ts';
import { type NodeProtocol, nodeProtocol } from '../remoting/node-protocol.ts';

/** The registrations that were added or removed since the previous announcement. */
export interface Announcement {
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
export interface AnnouncementAck {
  readonly type: 'receipt';
  readonly number: number;
  /** True if the sender has ever published on a topic. */
  readonly hasPublished: boolean;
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

type Addressed<Message> = Message & {
  /**
   * The incarnation of the intended receiver. Channels address only a node id, so a queued message can reach
   * the node's next incarnation, which would misread its sequence number.
   */
  readonly incarnation: number;
};

export type ServicesMessage = Addressed<Announcement | AnnouncementAck>;

const name = schema.stringOf(0, stringMaxBytes);
const change = schema.object<RegistrationChange>({
  number: schema.count,
  offer: schema.optional(
    schema.object<NonNullable<RegistrationChange['offer']>>({
      key: name,
      path: name,
      uid: schema.optional(schema.count),
    }),
  ),
});

export const servicesProtocol: NodeProtocol<ServicesMessage> = nodeProtocol(
  'services',
  'user',
  schema.byTag<ServicesMessage>('type', {
    announcement: schema.object<Addressed<Announcement>>({
      type: schema.oneOf('announcement'),
      incarnation: schema.count,
      number: schema.count,
      changes: schema.list(change, changesPerAnnouncementMax),
      lostTopics: schema.optional(schema.list(name, changesPerAnnouncementMax)),
      isFlushed: schema.optional(schema.boolean),
    }),
    receipt: schema.object<Addressed<AnnouncementAck>>({
      type: schema.oneOf('receipt'),
      incarnation: schema.count,
      number: schema.count,
      hasPublished: schema.boolean,
    }),
  }),
);
