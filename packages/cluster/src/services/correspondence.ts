// What this node and one life of another one tell each other of their registered actors. The next announcement leaves when the
// last one has arrived: whatever a link loses is said again, and what changes meanwhile is said once. Pure.

import { allTopics, type Announcement, changesMax, type OfferChange } from './announcement.ts';
import type { Change } from './directory.ts';
import type { Offer } from './offer.ts';
import { registrationsMax } from './registrations.ts';

type Heard = Change & Pick<Announcement, 'lostTopics'>;

/** An announcement is closed once it has grown to about this size, so that it fits a frame of any transport. */
const announcementMaxBytes = 16 * 1024;
/** More topics with lost values than this are reported as all topics, which bounds the size of an announcement. */
const lostTopicsMax = 8;

export class Correspondence {
  /** What the other side has offered, by its numbers. */
  readonly #offers = new Map<number, Offer>();
  /** What it has not been told yet. */
  readonly #owed: Map<number, OfferChange>;
  readonly #offerOf: (offer: NonNullable<OfferChange['offer']>) => Offer;
  readonly #lostTopics = new Set<string>();
  /** An announcement is due, even an empty one. */
  #isProbeOwed = false;
  #isFlushed = false;
  #isPeerFlushed = false;
  #announcement: Announcement | undefined;
  #said = 0;
  #heard = 0;

  /**
   * @param owed - what there is to tell at first
   * @param offerOf - how what the other side offers is reached from here
   */
  constructor(owed: Iterable<OfferChange>, offerOf: (offer: NonNullable<OfferChange['offer']>) => Offer) {
    this.#owed = new Map([...owed].map((change) => [change.number, change]));
    this.#offerOf = offerOf;
  }

  get offers(): Iterable<Offer> {
    return this.#offers.values();
  }

  /** The other side knows all that there is to tell. */
  get isDone(): boolean {
    return this.#announcement === undefined && !this.#owesAnything;
  }

  owe(change: OfferChange): void {
    this.#owed.set(change.number, change);
  }

  /** The announcement that has no receipt yet. */
  get unconfirmed(): Announcement | undefined {
    return this.#announcement;
  }

  /** The changes that the other side has not confirmed, whether or not they have been sent. */
  get pendingChanges(): readonly OfferChange[] {
    return [...(this.#announcement?.changes ?? []), ...this.#owed.values()];
  }

  /** What the other side last said in {@link Announcement.isFlushed}. */
  get isPeerFlushed(): boolean {
    return this.#isPeerFlushed;
  }

  /** Sets {@link Announcement.isFlushed} for all later announcements, and makes one due if that is a change. */
  setFlushed(isFlushed: boolean): void {
    this.#isProbeOwed ||= isFlushed !== this.#isFlushed;
    this.#isFlushed = isFlushed;
  }

  /** Queues the notice that a value of the topic may not have reached the other side. */
  oweLoss(topic: string): void {
    this.#lostTopics.add(topic);
    if (this.#lostTopics.size <= lostTopicsMax) return;
    this.#lostTopics.clear();
    this.#lostTopics.add(allTopics);
  }

  /** Makes sure that an announcement is outstanding, even an empty one, so that the other side has to answer. */
  oweProbe(): void {
    this.#isProbeOwed ||= this.#announcement === undefined;
  }

  /** What has to be said now: the same until there is a receipt for it; undefined when the other side knows all. */
  next(): Announcement | undefined {
    if (this.#announcement === undefined && this.#owesAnything) {
      this.#said += 1;
      const losses = this.#lostTopics.size > 0 && { lostTopics: [...this.#lostTopics] };
      this.#announcement = {
        type: 'announcement',
        number: this.#said,
        changes: this.#take(),
        ...losses,
        ...(this.#isFlushed && { isFlushed: true }),
      };
      this.#lostTopics.clear();
      this.#isProbeOwed = false;
    }
    return this.#announcement;
  }

  /** False for a receipt that came before. */
  received(number: number): boolean {
    if (this.#announcement?.number !== number) return false;
    this.#announcement = undefined;
    return true;
  }

  /** What is new in it; undefined when it can't follow on what was heard before. */
  hear({ number, changes, lostTopics = [], isFlushed = false }: Announcement): Heard | undefined {
    if (number <= this.#heard) return {};
    if (number > this.#heard + 1) return undefined;
    const gone: Offer[] = [];
    const come: Offer[] = [];
    for (const change of changes) {
      const known = this.#offers.get(change.number);
      if (known !== undefined) gone.push(known);
      this.#offers.delete(change.number);
      // An honest node has no more than that.
      if (change.offer === undefined || this.#offers.size >= registrationsMax) continue;
      const offer = this.#offerOf(change.offer);
      this.#offers.set(change.number, offer);
      come.push(offer);
    }
    this.#heard = number;
    this.#isPeerFlushed = isFlushed;
    return { gone, come, lostTopics };
  }

  get #owesAnything(): boolean {
    return this.#owed.size > 0 || this.#lostTopics.size > 0 || this.#isProbeOwed;
  }

  #take(): readonly OfferChange[] {
    const changes: OfferChange[] = [];
    let bytes = 0;
    for (const change of this.#owed.values()) {
      if (changes.length === changesMax || bytes > announcementMaxBytes) break;
      // A character takes three bytes at most.
      bytes += 3 * ((change.offer?.key.length ?? 0) + (change.offer?.path.length ?? 0)) + 16;
      this.#owed.delete(change.number);
      changes.push(change);
    }
    return changes;
  }
}
