// Makes the writes of a store fail for a while. It works on any store, so the simulated database and
// `replicatedState()` get the same outages. Reads keep working, as they do on a full or read-only server.
import { type ActorError, type Runtime, type StateStore, storeFailureOf } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { RandomStream, Simulation } from '@actor/core/testkit';
import type { Ledger } from './ledger.ts';
import type { Worker } from './repeat-check.ts';

/**
 * What happens to a write.
 * - `unavailable`, `full`: the store refuses it.
 * - `lost`: it is not applied, and its outcome is unknown.
 * - `unconfirmed`: it is applied, and its outcome is unknown.
 * - `late`: its outcome is unknown, and it is applied seconds later.
 * - `hanging`: it is applied and confirmed, but only after the cluster has stopped waiting for it.
 */
export const writeFaults = ['unavailable', 'full', 'lost', 'unconfirmed', 'late', 'hanging'] as const;

export interface Outage {
  readonly fault: (typeof writeFaults)[number];
  /** The fraction of the writes that fail. */
  readonly share: number;
  readonly forMs: number;
}

const repeatMs = 1_000;
const lateMaxMs = 5_000;
/** The cluster waits ten seconds for a store. */
const hangMs = 11_000;
/** The longest pause between two attempts of a write. */
const backoffMaxMs = 5_000;
/** A longer outage outlasts the attempts that the cluster gives to every write. */
const shortOutageMs = 3_000;

export class StoreOutages {
  readonly #simulation: Simulation;
  readonly #ledger: Ledger;
  readonly #random: RandomStream;
  readonly #current = new Set<Outage>();
  #allEnded: Promise<unknown> = Promise.resolve();

  constructor(simulation: Simulation, ledger: Ledger) {
    this.#simulation = simulation;
    this.#ledger = ledger;
    this.#random = simulation.random('outages');
  }

  start(outage: Outage): void {
    const { fault, share, forMs } = outage;
    const [simulation, ledger] = [this.#simulation, this.#ledger];
    ledger.note(undefined, `an outage starts: ${share * 100} % of the writes are ${fault} for ${forMs} ms`);
    ledger.count(`${forMs > shortOutageMs ? 'long' : 'short'} store outages`);
    this.#current.add(outage);
    simulation.after(forMs + (fault === 'hanging' ? hangMs : 0) + backoffMaxMs, ledger.disrupt('store'));
    const ended = new Promise<void>((resolve) =>
      simulation.after(forMs, () => {
        this.#current.delete(outage);
        ledger.note(undefined, 'the outage ends');
        resolve();
      }),
    );
    this.#allEnded = Promise.all([this.#allEnded, ended]);
  }

  get isActive(): boolean {
    return this.#current.size > 0;
  }

  async untilEnded(): Promise<void> {
    await this.#allEnded;
  }

  /** Subjects a worker's store to the outages. */
  inject(store: StateStore, worker: Worker): StateStore {
    return interceptWrites(store, (_, write) => {
      const outage = [...this.#current].find(({ share }) => this.#random.chance(share));
      if (outage === undefined) return write();
      const { fault } = outage;
      this.#ledger.count(`writes that are ${fault}`);
      if (store.replication !== undefined) this.#ledger.count('failed writes to replicatedState()');
      worker.failedWriteMs = this.#ledger.nowMs;
      return this.#fail(fault, worker, write);
    });
  }

  async #fail(fault: Outage['fault'], worker: Worker, write: () => Promise<void>): Promise<void> {
    const { runtime } = worker;
    if (fault === 'hanging') return pause(runtime, hangMs).then(write);
    // The store fences a late write if its key has been written or taken over since.
    if (fault === 'late') runtime.after(this.#random.below(lateMaxMs), () => void write().catch(() => {}));
    await (fault === 'unconfirmed' ? write() : pause(runtime, this.#random.between(1, 5)));
    throw createError(worker, fault);
  }
}

/** Passes each write of a state through `intercept`. It changes the store itself, because the cluster treats a wrapper differently. */
export function interceptWrites(
  store: StateStore,
  intercept: (key: string, write: () => Promise<void>) => Promise<void>,
): StateStore {
  const wrap =
    <A extends [key: string, ...rest: unknown[]]>(write: (...given: A) => Promise<void>) =>
    (...given: A): Promise<void> => {
      let current = given;
      const written = intercept(given[0], () => write(...current));
      // The caller may reuse its bytes as soon as this call returns.
      current = given.map((one) => (one instanceof Uint8Array ? new Uint8Array(one) : one)) as A;
      return written;
    };
  return Object.assign(store, {
    save: wrap(store.save.bind(store)),
    append: wrap(store.append.bind(store)),
    delete: wrap(store.delete.bind(store)),
  });
}

/** Returns true if the error reports a full store, and the store has been full. Calls wait for the end of any other outage. */
export const isFullStore = (ledger: Ledger, error: unknown): boolean =>
  storeFailureOf(error) === 'full' && ledger.wasDisruptedSince(ledger.nowMs, 'store');

/** Repeats a call that fails because the store is full. */
export async function untilStored<T>(
  { ledger, runtime }: { readonly ledger: Ledger; readonly runtime: Runtime },
  call: (isRepeat: boolean) => Promise<T>,
): Promise<T> {
  for (let isRepeat = false; ; isRepeat = true) {
    try {
      return await call(isRepeat);
    } catch (error) {
      if (!isFullStore(ledger, error)) throw error;
      ledger.count('calls that failed because the store was full');
      await pause(runtime, repeatMs);
    }
  }
}

/** Returns the error that @actor/postgres would report. */
function createError({ engine: { core } }: Worker, fault: Outage['fault']): ActorError {
  if (fault === 'full') return new core.ActorError('ACTOR_STORAGE_FULL', 'The disk is full.');
  return fault === 'unavailable'
    ? new core.ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The database is restarting.', { outcome: 'none' })
    : new core.ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The connection was reset.', { outcome: 'unknown' });
}
