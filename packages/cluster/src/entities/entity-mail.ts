// Connects one loaded entity to the outbox. It holds the outbox messages and collection items that the entity
// has not saved yet, and the inbox that reads the entity's incoming outbox messages. It is created only for
// an entity that uses the outbox or a collection.

import { EntityChanges } from '../outbox/entity-changes.ts';
import { Inbox, type InboxOwner } from '../outbox/inbox.ts';
import type { EntityTypeOutbox } from '../outbox/outbox-service.ts';
import { parseEntityKey } from '../persistence/entity-key.ts';
import { dequeueHandledMessages } from '../outbox/settle.ts';
import type { EntityState } from '../persistence/entity-state.ts';

/** The activation that uses the outbox. */
export interface MailOwner extends Omit<InboxOwner, 'changes' | 'state'> {
  readonly state: EntityState;
}

export class EntityMail {
  readonly changes: EntityChanges;
  readonly inbox: Inbox;
  readonly #outbox: EntityTypeOutbox;
  readonly #key: string;

  constructor(outbox: EntityTypeOutbox, { state, ...owner }: MailOwner) {
    this.#outbox = outbox;
    this.#key = owner.key;
    this.changes = new EntityChanges(outbox, owner.key, state);
    this.inbox = new Inbox(outbox, {
      ...owner,
      changes: this.changes,
      state,
    });
  }

  /**
   * Removes the outbox messages that this entity has already handled from their senders' queues. Resolves
   * with false if some could not be removed, for example because a sender's store is unavailable.
   */
  async dequeueHandledMessages(): Promise<boolean> {
    await dequeueHandledMessages(this.#outbox, this.#key, this.changes);
    return this.changes.outboxMarkerAfterDeletion === undefined;
  }

  /** Stops the inbox. Call it when the activation has ended. */
  stop(): void {
    this.inbox.stop();
    if (this.changes.staged !== undefined)
      this.#outbox.logger.warn(
        { entity: parseEntityKey(this.#key).id },
        'discarded outbox messages or collection items that were never saved; call ctx.save() after you stage them in background work',
      );
  }
}
