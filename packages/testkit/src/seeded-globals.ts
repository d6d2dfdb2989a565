// Draws `Math.random()` and `randomUUID()` from a test's seed. A random id decides on which node its entity runs, so a
// seed would not repeat without this.

import nodeCrypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import type { RandomStream } from '@actor/core/testkit';
import { GlobalGuard } from './global-guard.ts';

export class SeededGlobals extends GlobalGuard {
  constructor(random: RandomStream) {
    const drawDigit = (place: string): string =>
      (place === 'y' ? 8 + random.below(4) : random.below(16)).toString(16);
    const drawUuid = (): string => 'xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx'.replaceAll(/[xy]/g, drawDigit);
    super([
      { owner: Math, key: 'random', intercept: () => random.next() },
      { owner: nodeCrypto.webcrypto, key: 'randomUUID', intercept: drawUuid },
      { owner: nodeCrypto, key: 'randomUUID', intercept: drawUuid },
    ]);
  }

  /** Also patches and restores the named imports of `node:crypto`. */
  override runGuarded<T>(body: () => Promise<T>): Promise<T> {
    return super.runGuarded(() => (syncBuiltinESMExports(), body())).finally(syncBuiltinESMExports);
  }
}
