// Synchronizes receptionist registrations with one incarnation of a peer. It has no I/O. Only one
// announcement is in flight at a time: it is resent until it is acknowledged, and changes made in the
// meantime are coalesced into the next one.

import {
  allTopics,
  type Announcement,
  changesPerAnnouncementMax,
  type RegistrationChange,
} from './announcement.ts';
import type { DirectoryChange } from './directory.ts';
import type { RegisteredActor } from './offer.ts';
import { registrationsMax } from './registrations.ts';

type ReceivedChanges = DirectoryChange & Pick<Announcement, 'lostTopics'>;

/** The approximate maximum size of an announcement, chosen so that it fits in a frame of any transport. */
const announcementMaxBytes = 16 * 1024;
/** The size of a change without its key and path: the names of its fields, and two numbers. */
const changeOverheadBytes = 48;
/**
 * The maximum number of topics that one announcement lists as having lost values. Beyond it, the announcement
 * reports a loss on all topics, which bounds its size.
 */
const lostTopicsMax = 8;

export class PeerSync {
  /** The peer's registrations, by their ids. */
  readonly #peerRegistrations = new Map<number, RegisteredActor>();
  /** The local changes that haven't been sent to the peer yet. */
  readonly #unsentChanges: Map<number, RegistrationChange>;
  readonly #toRegisteredActor: (offer: NonNullable<RegistrationChange['offer']>) => RegisteredActor;
  readonly #lostTopics = new Set<string>();
  /** True if an announcement is due even if it would be empty. */
  #isProbeDue = false;
  #isFlushed = false;
  #isPeerFlushed = false;
  #inFlightAnnouncement: Announcement | undefined;
  #lastSentSequence = 0;
  #lastReceivedSequence = 0;

  /**
   * Creates the synchronization state for one peer.
   *
   * @param pending - The changes of local registrations to send to the peer first.
   * @param toRegisteredActor - Converts a registration that the peer has announced into a directory entry, by adding
   * the peer's node id and the actor's full address.
   */
  constructor(
    pending: Iterable<RegistrationChange>,
    toRegisteredActor: (offer: NonNullable<RegistrationChange['offer']>) => RegisteredActor,
  ) {
    this.#unsentChanges = new Map([...pending].map((change) => [change.number, change]));
    this.#toRegisteredActor = toRegisteredActor;
  }

  get peerRegistrations(): Iterable<RegisteredActor> {
    return this.#peerRegistrations.values();
  }

  /** True if the peer has acknowledged every change. */
  get isInSync(): boolean {
    return this.#inFlightAnnouncement === undefined && !this.#hasUnsentWork;
  }

  queueChange(change: RegistrationChange): void {
    this.#unsentChanges.set(change.number, change);
  }

  /** The announcement that is waiting for an acknowledgement. */
  get unacknowledgedAnnouncement(): Announcement | undefined {
    return this.#inFlightAnnouncement;
  }

  /** The changes that the peer has not acknowledged, whether or not they have been sent. */
  get pendingChanges(): readonly RegistrationChange[] {
    return [...(this.#inFlightAnnouncement?.changes ?? []), ...this.#unsentChanges.values()];
  }

  /**
   * True if the peer last said that it is leaving and that all its published values have been delivered or
   * reported as lost.
   */
  get isPeerFlushed(): boolean {
    return this.#isPeerFlushed;
  }

  /**
   * Sets whether announcements tell the peer that all values published by this node have been delivered. A
   * change causes an announcement even if nothing else is pending.
   */
  setFlushed(isFlushed: boolean): void {
    this.#isProbeDue ||= isFlushed !== this.#isFlushed;
    this.#isFlushed = isFlushed;
  }

  /** Queues a notice that a value of the topic may not have reached the peer. */
  queueTopicLossNotice(topic: string): void {
    this.#lostTopics.add(topic);
    if (this.#lostTopics.size <= lostTopicsMax) return;
    this.#lostTopics.clear();
    this.#lostTopics.add(allTopics);
  }

  /** Ensures that an announcement is outstanding, even an empty one, so that the peer has to reply. */
  queueProbe(): void {
    this.#isProbeDue ||= this.#inFlightAnnouncement === undefined;
  }

  /**
   * Returns the announcement to send, which stays the same until it is acknowledged. Returns undefined if the
   * peer is up to date.
   */
  nextAnnouncement(): Announcement | undefined {
    if (this.#inFlightAnnouncement === undefined && this.#hasUnsentWork) {
      this.#lastSentSequence += 1;
      const losses = this.#lostTopics.size > 0 && { lostTopics: [...this.#lostTopics] };
      this.#inFlightAnnouncement = {
        type: 'announcement',
        number: this.#lastSentSequence,
        changes: this.#takeChanges(),
        ...losses,
        ...(this.#isFlushed && { isFlushed: true }),
      };
      this.#lostTopics.clear();
      this.#isProbeDue = false;
    }
    return this.#inFlightAnnouncement;
  }

  /** Processes an acknowledgement. Returns false if it is a duplicate. */
  acknowledge(number: number): boolean {
    if (this.#inFlightAnnouncement?.number !== number) return false;
    this.#inFlightAnnouncement = undefined;
    return true;
  }

  /**
   * Applies a peer's announcement and returns the resulting changes. Returns undefined if an earlier
   * announcement is missing.
   */
  applyAnnouncement({
    number,
    changes,
    lostTopics = [],
    isFlushed = false,
  }: Announcement): ReceivedChanges | undefined {
    if (number <= this.#lastReceivedSequence) return {};
    if (number > this.#lastReceivedSequence + 1) return undefined;
    const removed: RegisteredActor[] = [];
    const added: RegisteredActor[] = [];
    for (const change of changes) {
      const known = this.#peerRegistrations.get(change.number);
      if (known !== undefined) removed.push(known);
      this.#peerRegistrations.delete(change.number);
      // A correct peer never exceeds `registrationsMax`, so ignore anything beyond it.
      if (change.offer === undefined || this.#peerRegistrations.size >= registrationsMax) continue;
      const offer = this.#toRegisteredActor(change.offer);
      this.#peerRegistrations.set(change.number, offer);
      added.push(offer);
    }
    this.#lastReceivedSequence = number;
    this.#isPeerFlushed = isFlushed;
    return { removed, added, lostTopics };
  }

  get #hasUnsentWork(): boolean {
    return this.#unsentChanges.size > 0 || this.#lostTopics.size > 0 || this.#isProbeDue;
  }

  #takeChanges(): readonly RegistrationChange[] {
    const changes: RegistrationChange[] = [];
    let bytes = 0;
    for (const change of this.#unsentChanges.values()) {
      if (changes.length === changesPerAnnouncementMax || bytes > announcementMaxBytes) break;
      // A UTF-16 code unit takes at most three bytes in UTF-8.
      bytes += 3 * ((change.offer?.key.length ?? 0) + (change.offer?.path.length ?? 0)) + changeOverheadBytes;
      this.#unsentChanges.delete(change.number);
      // A local registration has more fields than the peer needs.
      const { number, offer } = change;
      changes.push({ number, offer: offer && { key: offer.key, path: offer.path, uid: offer.uid } });
    }
    return changes;
  }
}
