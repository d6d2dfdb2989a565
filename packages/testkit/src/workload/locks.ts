// The part of the mixed workload that acquires locks. A holder records an `acted` event each time it sees
// that it still holds the lock.

import type { Lock } from '@actor/cluster';
import { isActorError } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { failRun, type SimulatedProcess } from '../simulated-process.ts';

/** The lock names. There are few, so that each lock is contended. */
export const lockNames = ['lock-0', 'lock-1'] as const;
/** The mean time between two lock requests. */
const meanRequestIntervalMs = 1_000;
/**
 * The maximum interval at which a lock holder checks and records that it still holds the lock. It is short,
 * because two holders might overlap only briefly.
 */
const checkIntervalMaxMs = 8;
/** The time that waiting requests get to finish after the cluster has healed. */
const drainTimeMs = 2_000;
/** The timeout for acquiring a free lock in a healed cluster. */
const freeLockTimeoutMs = 2_000;

/**
 * Acquires random locks until the cluster has healed, and then checks that every lock is free. Without
 * consensus, the requests fail and are ignored.
 */
export function takeLocks(process: SimulatedProcess): void {
  const { random, runtime, calm } = process;
  runtime.after(random.below(2 * meanRequestIntervalMs), () => {
    if (calm.aborted) {
      void acquireEachLock(process);
      return;
    }
    const timeoutMs = random.pick([100, 1_000, 5_000]);
    const forMs = random.below(random.chance(0.2) ? 4_000 : 500);
    holdLock(process, random.pick(lockNames), { timeoutMs, forMs }).catch((error: unknown) => {
      if (!isActorError(error)) throw error;
    });
    takeLocks(process);
  });
}

async function acquireEachLock(process: SimulatedProcess): Promise<void> {
  const { runtime } = process;
  try {
    await pause(runtime, drainTimeMs);
    for (const name of lockNames) await holdLock(process, name, { timeoutMs: freeLockTimeoutMs, forMs: 0 });
  } catch (error) {
    if (!isActorError(error, 'ACTOR_CONFIG_INVALID')) failRun(runtime, error);
  }
}

async function holdLock(
  process: SimulatedProcess,
  name: string,
  { timeoutMs, forMs }: { readonly timeoutMs: number; readonly forMs: number },
): Promise<void> {
  const { runtime, cluster, random, calm } = process;
  const lock = await cluster.lock(name, { timeoutMs });
  const untilMs = runtime.monotonicMs() + forMs;
  recordIfHeld(process, lock);
  while (lock.isHeld && runtime.monotonicMs() < untilMs && !calm.aborted) {
    await pause(runtime, random.below(checkIntervalMaxMs));
    recordIfHeld(process, lock);
  }
  await lock.release();
}

function recordIfHeld({ id, record }: SimulatedProcess, { name, token, isHeld }: Lock): void {
  if (isHeld)
    record({ kind: 'acted', entity: `lock://${name}`, epoch: token, life: `${id}/${name}@${token}` });
}
