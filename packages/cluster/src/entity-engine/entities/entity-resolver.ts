// Resolves entity addresses, which refs use, and entity paths, which other nodes send to.

import type { Recipient, Resolver } from '@actor/core/internal';
import { entityAddress, isEntityId, readEntityAddress, readEntityPath } from '../context/entity-address.ts';
import { EntityRecipient } from './entity-recipient.ts';
import type { EntityRouter } from './entity-router.ts';

const cachedPathsMax = 10_000;

export class EntityResolver implements Resolver {
  readonly #router: EntityRouter;
  /** A cache of recipients, because other nodes send to the same paths repeatedly. */
  readonly #recipientsByPath = new Map<string, Recipient>();

  constructor(router: EntityRouter) {
    this.#router = router;
  }

  atAddress(address: string): Recipient | undefined {
    const name = readEntityAddress(address);
    return name !== undefined && isEntityId(name.id)
      ? new EntityRecipient(this.#router, address, { type: name.type, id: name.id, isLocalRef: true })
      : undefined;
  }

  atPath(path: string): Recipient | undefined {
    const known = this.#recipientsByPath.get(path);
    if (known !== undefined) return known;
    const name = readEntityPath(path);
    if (name === undefined || !isEntityId(name.id)) return undefined;
    const recipient = new EntityRecipient(this.#router, entityAddress(name), name, name.epoch);
    if (this.#recipientsByPath.size >= cachedPathsMax) this.#recipientsByPath.clear();
    this.#recipientsByPath.set(path, recipient);
    return recipient;
  }
}
