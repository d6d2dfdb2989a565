// Limits the concurrent reminder deliveries of one entity type, so that neither retries nor one entity's reminders can
// take all permits.

import { Semaphore } from '@actor/core/plugin';

/** The limit for first attempts. Retries have as many permits of their own. */
export const concurrentDeliveriesMax = 50;
/**
 * The limit for one entity. It handles one reminder at a time, but with several in flight, their outcomes can share a
 * write.
 */
const deliveriesPerEntityMax = 10;
/**
 * The limit for first attempts to delete expired entities. Deletions must keep up with creations, which take one
 * round trip and run 100 at a time. A deletion takes three: a load, a read of the queue and a write.
 */
const concurrentExpiriesMax = 300;

export class DeliveryPermits {
  readonly #firstAttempts = new Semaphore(concurrentDeliveriesMax);
  readonly #expiries = new Semaphore(concurrentExpiriesMax);
  readonly #retries = new Semaphore(concurrentDeliveriesMax);
  /** The entities that hold a permit or wait for one, by id. */
  readonly #entities = new Map<string, { readonly permits: Semaphore; users: number }>();

  /** Waits for a permit, and resolves with the function that releases it. */
  async acquire(id: string, isRetry: boolean, isExpiry = false): Promise<() => void> {
    const entity = this.#entities.get(id) ?? { permits: new Semaphore(deliveriesPerEntityMax), users: 0 };
    this.#entities.set(id, entity);
    entity.users += 1;
    const releaseOwn = await entity.permits.acquire();
    const firstAttempts = isExpiry ? this.#expiries : this.#firstAttempts;
    const releaseShared = await (isRetry ? this.#retries : firstAttempts).acquire();
    return () => {
      releaseShared();
      releaseOwn();
      entity.users -= 1;
      if (entity.users === 0) this.#entities.delete(id);
    };
  }
}
