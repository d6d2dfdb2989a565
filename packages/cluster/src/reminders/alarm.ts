// A reminder from shortly before it is due until what became of it is noted.

import type { ActorError, Timer } from '@actor/core';
import type { Delivery } from './delivery.ts';

export interface Alarm {
  readonly shard: number;
  /** Of the entity. */
  readonly id: string;
  readonly name: string;
  readonly token: string;
  /** The only one that it has at a time. */
  timer?: Timer | undefined;
  /** It is due, and what becomes of it is not noted yet. */
  isRinging?: boolean;
  /** Set while it waits for its turn among the due reminders. Calling it sends the reminder at once. */
  skipQueue?: (() => void) | undefined;
  /** The last one. */
  delivery?: Delivery | undefined;
  /** How often it has not reached its entity, and why. */
  misses: number;
  trouble?: ActorError | undefined;
}
