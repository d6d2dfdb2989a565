// The in-memory record of a reminder, from shortly before it is due until its outcome is stored.

import type { ActorError, Timer } from '@actor/core';
import type { Delivery } from './delivery.ts';

export interface Alarm {
  readonly shard: number;
  /** The id of the entity. */
  readonly id: string;
  readonly name: string;
  readonly token: string;
  /** The alarm's current timer. An alarm has at most one. */
  timer?: Timer | undefined;
  /** True from the time the reminder is due until its outcome is stored. */
  isFiring?: boolean;
  /** The most recent delivery attempt. */
  delivery?: Delivery | undefined;
  /** The number of delivery attempts that did not reach the entity. */
  failedDeliveries: number;
  lastError?: ActorError | undefined;
}
