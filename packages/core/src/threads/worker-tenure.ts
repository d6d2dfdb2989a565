// The tenure of an actor in a worker thread. Such an actor has no entity id, lease or store.

import { ActorError } from '../errors.ts';
import type { Tenure } from '../kernel/tenure.ts';

const ignore = (): undefined => undefined;
const withoutStore = (): never => {
  throw new ActorError('ACTOR_ASSERTION', 'An actor in a worker thread has no store.');
};

export const workerTenure: Omit<Tenure, 'self' | 'inherit'> = {
  entityId: undefined,
  epoch: undefined,
  isHeld: true,
  keeper: undefined,
  reminders: undefined,
  handlerTimeoutMs: Infinity,
  work: undefined,
  backlog: { setAwaitingOwnCode: ignore, trackStoreCall: ignore },
  isReadOnly: false,
  hasRejectedWrite: false,
  isExpiryPostponed: false,
  stager: withoutStore,
  openTransactions: withoutStore,
  rejectWrite: ignore,
  expire: ignore,
  onStateLost: ignore,
  failed: ignore,
  ended: ignore,
};
