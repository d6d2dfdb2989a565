// Keeps two restores of one entity apart. A restore writes its items in several batches, and its last batch deletes
// all other items of the entity. Those would include the items that another restore has written so far.

import { transferRefused } from './stored-type.ts';
import { setNewest } from '../../primitives/bounded-map.ts';

interface Restores {
  /** The attempts that have written, from the oldest to the newest. Only the newest may continue. */
  readonly attemptIds: string[];
  isWriting: boolean;
}

const entitiesMax = 1_000;
const attemptsPerEntityMax = 100;

export class RestoreGuard {
  readonly #restoresByKey = new Map<string, Restores>();

  /** Runs one batch of a restore, unless another batch is running or a newer restore has begun. */
  async run<T>(key: string, attemptId: string, write: () => Promise<T>): Promise<T> {
    const restores = this.#restoresOf(key);
    const { attemptIds } = restores;
    const isNewest = attemptIds.at(-1) === attemptId;
    if (restores.isWriting || (!isNewest && attemptIds.includes(attemptId)))
      throw transferRefused(
        `Another import is restoring ${key}, or has just done so. Check its result first.`,
      );
    if (!isNewest && attemptIds.push(attemptId) > attemptsPerEntityMax) attemptIds.shift();
    restores.isWriting = true;
    try {
      return await write();
    } finally {
      restores.isWriting = false;
    }
  }

  /** Returns the entity's record, and forgets the least recently used one if there are too many. */
  #restoresOf(key: string): Restores {
    const restores = this.#restoresByKey.get(key) ?? { attemptIds: [], isWriting: false };
    setNewest(this.#restoresByKey, key, restores, entitiesMax);
    return restores;
  }
}
