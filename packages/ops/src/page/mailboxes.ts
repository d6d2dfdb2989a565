// Collects the mailbox statistics of all nodes.

import type { MailboxInspection } from '@actor/core';
import { thresholds } from './thresholds.ts';
import type { Snapshot } from './snapshot.ts';

export interface Mailbox extends MailboxInspection {
  readonly nodeId: string;
}

/** Returns the mailboxes that the nodes report, largest first. */
export const listMailboxes = ({ nodes = [] }: Snapshot): readonly Mailbox[] =>
  nodes
    .flatMap(({ nodeId, mailboxes = [] }) => mailboxes.map((mailbox) => ({ nodeId, ...mailbox })))
    .sort((a, b) => b.waiting - a.waiting);

/** Returns true if the mailbox holds too many messages, or a message that has waited too long. */
export const hasBacklog = ({ waiting, oldestMs = 0 }: Mailbox): boolean =>
  waiting >= thresholds.mailboxMessages || oldestMs >= thresholds.mailboxOldestMs;
