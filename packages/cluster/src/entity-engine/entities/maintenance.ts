// What a node in maintenance mode tells callers and operators. Such a node opens its stores but runs no entity, so that
// an export or an import has the stores to itself.

import { ActorError } from '@actor/core';
import type { WorkGate } from '../../primitives/work-gate.ts';

/** The outbox's gate in maintenance mode. Behind it, the queue scan counts messages but delivers none. */
export const closedGate: WorkGate = { isOpen: false, isPaused: false, onOpen: () => () => {} };

export const maintenanceWarning =
  'This node is in maintenance mode and runs no entities. Restart it without ACTOR_MAINTENANCE or the option "maintenance".';

export const maintenanceError = (): ActorError =>
  new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'its node is in maintenance mode', { outcome: 'none' });
