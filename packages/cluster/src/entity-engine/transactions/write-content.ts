// Holds what consecutive transactions of a `durable()` entity store besides the state. A group's content is the
// contents of its transactions, merged in order.

import type { MessageOutcome } from '../outbox/received-messages.ts';
import { replyOverheadBytes, type StagedChanges } from '../outbox/staged-changes.ts';
import type { EncodedReply } from '../deduplication/stored-replies.ts';
import type { ReminderChange } from '../reminders/reminder.ts';

export interface StagedEvent {
  readonly event: unknown;
  /** The event as it is stored if it has no deduplication key and no markers. */
  readonly bytes: Uint8Array;
}

/**
 * The limits of a write that several transactions share. They are well below those of a store's write, so that the
 * same write can also move all of its deduplication keys out of the state.
 */
const sharedChangesMax = 400;
const sharedBytesMax = 500_000;
const sharedFractionOfValueMax = 1 / 8;

/** Upper estimates of what a write adds to the stored value for each of these, apart from their texts. */
const handledMessageBytes = 1_000;
const appendCountBytes = 120;
const markersBytes = 1_000;

/** Returns an upper bound for the size of a text in a stored value, in which JSON may escape each character. */
const storedTextBytes = (text: string): number => 6 * text.length + 8;

/** Returns an upper bound for the deduplication keys and markers that the next write carries over from earlier ones. */
export function storedOverheadBytes(
  { outboxMarker = '' }: { readonly outboxMarker: string | undefined },
  keys: Iterable<string>,
): number {
  let bytes = markersBytes + storedTextBytes(outboxMarker);
  for (const key of keys) bytes += storedTextBytes(key);
  return bytes;
}

export class WriteContent {
  staged: StagedChanges | undefined;
  /** The deduplication keys of reliable messages and reminders. */
  readonly keys: string[] = [];
  /** The outcomes of the queued messages that were handled. */
  readonly outcomes: MessageOutcome[] = [];
  readonly events: StagedEvent[] = [];
  /** The replies to reliable asks. */
  readonly replies: EncodedReply[] = [];
  #reminders: StagedReminders | undefined;
  /** An upper bound for what the content adds to the stored value. */
  overheadBytes = 0;
  #eventBytes = 0;
  #replyBytes = 0;
  #reminderBytes = 0;

  /** An upper bound for what the content adds to the write, in the stored value and beside it. */
  get writeBytes(): number {
    return this.overheadBytes + this.#bytes + this.#reminderBytes;
  }

  get reminderChanges(): readonly ReminderChange[] {
    return this.#reminders?.changes ?? [];
  }

  changesReminder(name: string | undefined): boolean {
    return this.#reminders?.has(name) === true;
  }

  addKey(key: string): void {
    this.keys.push(key);
    this.overheadBytes += storedTextBytes(key);
  }

  addOutcome(outcome: MessageOutcome): void {
    this.outcomes.push(outcome);
    if (!outcome.isConsumed)
      this.overheadBytes += handledMessageBytes + storedTextBytes(outcome.failure ?? '');
  }

  addEvent(event: StagedEvent): void {
    this.events.push(event);
    this.#eventBytes += event.bytes.length;
  }

  addReply(reply: EncodedReply): void {
    this.replies.push(reply);
    this.#replyBytes += reply.bytes.length + replyOverheadBytes * (reply.keyOnly === undefined ? 1 : 2);
  }

  addStaged(staged: StagedChanges): void {
    if (this.staged === undefined) this.staged = staged;
    else this.staged.merge(staged);
    this.overheadBytes += staged.appended.size * appendCountBytes;
  }

  addReminderChange(change: ReminderChange): void {
    (this.#reminders ??= new StagedReminders()).add(change);
    this.#reminderBytes += change.set?.bytes ?? 0;
  }

  /** Returns true if one write may carry this content and that of a later transaction. */
  hasRoomFor(later: WriteContent, valueMaxBytes: number): boolean {
    const bytesMax = Math.min(sharedBytesMax, valueMaxBytes * sharedFractionOfValueMax);
    return this.#count + later.#count <= sharedChangesMax && this.#bytes + later.#bytes <= bytesMax;
  }

  merge(later: WriteContent): void {
    for (const key of later.keys) this.addKey(key);
    for (const outcome of later.outcomes) this.addOutcome(outcome);
    for (const event of later.events) this.addEvent(event);
    for (const reply of later.replies) this.addReply(reply);
    for (const change of later.reminderChanges) this.addReminderChange(change);
    if (later.staged !== undefined) this.addStaged(later.staged);
  }

  get #count(): number {
    return (this.staged?.count ?? 0) + this.keys.length + this.replies.length;
  }

  get #bytes(): number {
    return (this.staged?.bytes ?? 0) + this.#eventBytes + this.#replyBytes;
  }
}

/**
 * The reminder changes that wait for a write of the entity's state. Only the changes that still matter are kept: for
 * each reminder, at most a removal and then a setting.
 */
class StagedReminders {
  readonly #byName = new Map<string | undefined, readonly ReminderChange[]>();

  get changes(): readonly ReminderChange[] {
    return [...this.#byName.values()].flat();
  }

  has(name: string | undefined): boolean {
    return this.#byName.has(name);
  }

  add(change: ReminderChange): void {
    // A removal stays, because a recurring reminder that is set without one keeps its schedule.
    const [first] = change.set === undefined ? [] : (this.#byName.get(change.name) ?? []);
    this.#byName.set(
      change.name,
      first === undefined || first.set !== undefined ? [change] : [first, change],
    );
  }
}
