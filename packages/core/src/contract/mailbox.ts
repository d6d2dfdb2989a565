// Defines the capacity and overflow policy of a mailbox. There is no unbounded mailbox, because an unbounded
// queue only moves the failure to where it can't be handled.

import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';

/**
 * The policy of a full mailbox. `reject` rejects the new message and notifies the sender, `drop-newest` drops
 * the new message, and `drop-oldest` drops the oldest queued message. Each case produces a dead letter.
 */
export type Overflow = 'reject' | 'drop-newest' | 'drop-oldest';

/** The capacity and overflow policy of a mailbox. Create them with {@link bounded}. */
export interface MailboxOptions {
  /** The maximum number of queued messages. */
  readonly capacity: number;
  /**
   * The policy of a full mailbox. `reject` rejects the new message and notifies the sender, `drop-newest`
   * drops the new message, and `drop-oldest` drops the oldest queued message.
   */
  readonly overflow: Overflow;
}

/** The mailbox of an actor whose definition doesn't specify one. */
export const defaultMailbox: MailboxOptions = { capacity: 10_000, overflow: 'reject' };

/** @internal */
export const mailboxOptions: OptionTable<MailboxOptions> = new OptionTable(
  {
    capacity: { rule: rules.whole(1), required: true },
    overflow: { rule: rules.oneOf('reject', 'drop-newest', 'drop-oldest'), required: true },
  },
  { under: 'mailbox' },
);

/**
 * Returns the options for a mailbox that queues at most `capacity` messages.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the capacity is not an integer of at least 1.
 * @example
 * const sensor = actor(Sensor, { mailbox: bounded(100, 'drop-oldest'), on: handlers });
 */
export function bounded(capacity: number, overflow: Overflow = 'reject'): MailboxOptions {
  return mailboxOptions.read({ capacity, overflow });
}
