// Competes for three locks, and reports when this node holds them. One changes its holder all the time. The other
// two are held until the test asks for their release, so that a holder still has them when its lease ends.
import { randomUUID } from 'node:crypto';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { ClusterManager, Lock } from '@actor/cluster';
import { nowMs } from '../clock.ts';
import { report, sampleIf } from './report.ts';

const sampleIntervalMs = 200;
const briefHoldMs = 500;
const acquireTimeoutMs = 30_000;

type Source = 'lock.isHeld' | 'lock.signal';

export class LockContender {
  readonly #cluster: Pick<ClusterManager, 'lock'>;
  #releaseRequestedMs = 0;

  constructor(cluster: Pick<ClusterManager, 'lock'>) {
    this.#cluster = cluster;
  }

  start(): void {
    const isRequested = (acquiredMs: number): boolean => this.#releaseRequestedMs > acquiredMs;
    void this.#compete('brief', 'lock.isHeld', (acquiredMs) => nowMs() > acquiredMs + briefHoldMs);
    void this.#compete('long', 'lock.isHeld', isRequested);
    // The signal has a lock of its own, because reading `isHeld` can abort it.
    void this.#compete('signal', 'lock.signal', isRequested);
  }

  releaseLongHeld(): void {
    this.#releaseRequestedMs = nowMs();
  }

  async #compete(name: string, source: Source, isDone: (acquiredMs: number) => boolean): Promise<never> {
    for (;;) {
      const lock = await this.#cluster.lock(name, { timeoutMs: acquireTimeoutMs }).catch(() => undefined);
      if (lock !== undefined) {
        void report({ kind: 'lock-acquired' });
        await hold(lock, source, isDone);
        await lock.release().catch(() => {});
      }
      await sleep(sampleIntervalMs);
    }
  }
}

async function hold(lock: Lock, source: Source, isDone: (acquiredMs: number) => boolean): Promise<void> {
  const acquiredMs = nowMs();
  const claim = { source, resource: `lock ${lock.name}`, holder: randomUUID(), token: lock.token };
  const isHeld = (): boolean => !lock.signal.aborted && (source === 'lock.signal' || lock.isHeld);
  do {
    const fromMs = nowMs();
    if (source === 'lock.signal') {
      // Every timer that was due at `fromMs` gets its turn first.
      await sleep(1);
      await nextTurn();
    }
    if (!sampleIf(claim, isHeld, fromMs)) return;
    await sleep(sampleIntervalMs);
  } while (!isDone(acquiredMs));
}
