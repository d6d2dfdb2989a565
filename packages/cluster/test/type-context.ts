// Builds the context of an entity type, for tests of single parts.

import { actor, type Protocol, silentLogger } from '@actor/core';
import { expect } from 'vitest';
import { createEntityType } from '../src/entity-engine/entities/entity-type.ts';
import type { TypeContext } from '../src/entity-engine/context/type-context.ts';
import { ownClockView } from '../src/entity-engine/reminders/clock-vote.ts';
import type { ExpiryCheckerOptions } from '../src/entity-engine/reminders/expiry-checker.ts';

/** Returns the context of a type with one shard. It lacks the node's services, so pass those that the part uses. */
export function typeContext<A = unknown>(protocol: Protocol, given: Partial<TypeContext<A>>): TypeContext<A> {
  const on = Object.fromEntries(Object.keys(protocol.messages).map((name) => [name, () => {}]));
  const options = { shards: 1, passivateAfterMs: Infinity };
  const context: Partial<TypeContext<A>> = {
    type: protocol.name,
    config: createEntityType(actor(protocol, { on }), options, () => expect.unreachable()),
    logger: silentLogger,
    gate: { isOpen: true, isPaused: false, onOpen: () => () => {} },
    ownership: { shardsOf: () => 1 } as never,
    clusterVersion: { isActive: () => false },
    isInMaintenance: false,
    resend: () => {},
    refuse: () => {},
    ...given,
  };
  return context as TypeContext<A>;
}

/** The option `expiry` of `Reminders`, for a node that has no peers. */
export const expiryWithoutPeers: ExpiryCheckerOptions['expiry'] = {
  clocks: { view: () => ownClockView, ownClockLagMs: 0 },
  handovers: { nextRequestNumber: 1, isDrained: () => true },
  lastStoreFailureMs: () => -Infinity,
  hasUnqueuedMessages: () => false,
};
