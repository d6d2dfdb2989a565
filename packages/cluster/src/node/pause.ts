// The pause state of a node. During the life of a process it only advances, from `unset` through `paused` to
// `resumed`, and each node adopts the most advanced state of its peers. A node that joins a paused cluster
// is therefore paused too, and a node that still has `startPaused` can't pause a cluster that was resumed.
//
// A restored database holds a pause of its own, in any of those states. The node polls the database until it ends.

import type { Consensus, Logger, Runtime, Unsubscribe } from '@actor/core';
import { pause as sleep, type RestorePause } from '@actor/core/plugin';
import { outsideAsyncContext } from '../primitives/async-context.ts';
import type { WorkGate } from '../primitives/work-gate.ts';

/** The states, in the order in which a node passes through them. Nodes exchange the index of a state. */
export const pauseStates = ['unset', 'paused', 'resumed'] as const;
export type PauseState = (typeof pauseStates)[number];

export const isBefore = (a: PauseState, b: PauseState): boolean =>
  pauseStates.indexOf(a) < pauseStates.indexOf(b);

/** The place where a pause survives a restart of all nodes. */
export type PauseStorage = Pick<Consensus, 'isPauseStored' | 'storePause'>;

const pausedWarning =
  'The cluster is paused: it runs no reminders, expiry, outbox deliveries or workflow steps. Run the CLI command "resume" to continue.';
const restoredWarning =
  'The cluster is paused, because its database was restored or copied: it runs no reminders, expiry, outbox deliveries or workflow steps. Run the CLI command "resume" to continue.';
const leftoverOptionWarning =
  'The cluster was resumed, but this node still has startPaused or ACTOR_START_PAUSED. Remove it, or the cluster pauses again when all nodes restart together.';

const restorePollIntervalMs = 1_000;

export interface PauseOptions {
  readonly startPaused: boolean;
  readonly logger: Logger;
  readonly runtime: Runtime;
}

export class Pause implements WorkGate {
  readonly #startsPaused: boolean;
  readonly #logger: Logger;
  readonly #runtime: Runtime;
  readonly #restores = new Set<RestorePause>();
  readonly #stopController = new AbortController();
  readonly #openListeners = new Set<() => void>();
  readonly #changeListeners = new Set<() => void>();
  #state: PauseState;
  #hasHeardFromPeers = false;
  #runningCheckCount = 0;
  #storage: PauseStorage | undefined;
  /** Resolves when the current state is stored. Never rejects. */
  stored: Promise<void> = Promise.resolve();

  constructor({ startPaused, logger, runtime }: PauseOptions) {
    this.#startsPaused = startPaused;
    this.#logger = logger;
    this.#runtime = runtime;
    this.#state = startPaused ? 'paused' : 'unset';
  }

  get state(): PauseState {
    return this.#state;
  }

  get isPaused(): boolean {
    return this.#state === 'paused' || this.#restores.size > 0;
  }

  /** True also while a check for a restore is running, because it may have read the database before a resume. */
  get mayBePaused(): boolean {
    return this.isPaused || this.#runningCheckCount > 0;
  }

  get isOpen(): boolean {
    return !this.isPaused && (this.#state === 'resumed' || this.#hasHeardFromPeers);
  }

  get warnings(): readonly string[] {
    if (this.isPaused) return [this.#restores.size > 0 ? restoredWarning : pausedWarning];
    return this.#startsPaused ? [leftoverOptionWarning] : [];
  }

  onOpen(listener: () => void): Unsubscribe {
    this.#openListeners.add(listener);
    return () => this.#openListeners.delete(listener);
  }

  onChange(listener: () => void): Unsubscribe {
    this.#changeListeners.add(listener);
    return () => this.#changeListeners.delete(listener);
  }

  /** Adopts a stored pause, and stores all later changes. The consensus must have started. */
  attachStorage(storage: PauseStorage): void {
    this.#storage = storage;
    if (storage.isPauseStored === true) this.advanceTo('paused');
    this.#store();
  }

  /** Records that the node has joined its cluster, and that each member has reported its state. */
  markHeardFromPeers(): void {
    if (this.#hasHeardFromPeers) return;
    const wasOpen = this.isOpen;
    this.#hasHeardFromPeers = true;
    this.#logState();
    if (!wasOpen && this.isOpen) this.#announceOpen();
  }

  /** Changes the state, unless the node is already in that state or a later one. */
  advanceTo(state: PauseState): void {
    if (!isBefore(this.#state, state)) return;
    this.#change(() => {
      this.#state = state;
      this.#store();
      for (const listener of [...this.#changeListeners]) listener();
    });
  }

  /** Pauses this node if the database was restored, for as long as it holds its pause. */
  readonly checkRestore = async (restore: RestorePause): Promise<void> => {
    this.#runningCheckCount += 1;
    try {
      if (!(await restore.isHeld()) || this.#restores.has(restore)) return;
      this.#change(() => this.#restores.add(restore));
      void outsideAsyncContext(this.#runtime, () => this.#poll(restore));
    } finally {
      this.#runningCheckCount -= 1;
    }
  };

  /** Finds out whether another node has ended the pauses of the restored databases. Never rejects. */
  async refresh(): Promise<void> {
    await Promise.all([...this.#restores].map((restore) => this.#check(restore)));
  }

  /** Ends the pause. @throws the error of a restored database that can't record that. */
  async resume(): Promise<void> {
    const restores = [...this.#restores];
    await Promise.all(restores.map((restore) => restore.end()));
    for (const restore of restores) this.#change(() => this.#restores.delete(restore));
    this.advanceTo('resumed');
  }

  stop(): void {
    this.#stopController.abort();
  }

  async #poll(restore: RestorePause): Promise<void> {
    const { signal } = this.#stopController;
    for (;;) {
      await sleep(this.#runtime, restorePollIntervalMs, signal);
      if (signal.aborted || !this.#restores.has(restore)) return;
      await this.#check(restore);
    }
  }

  async #check(restore: RestorePause): Promise<void> {
    const isHeld = await restore.isHeld().catch((error: unknown) => {
      this.#logger.debug({ err: error }, 'failed to read whether the cluster is paused; retrying');
      return true;
    });
    if (!isHeld) this.#change(() => this.#restores.delete(restore));
  }

  /** Applies a change, and reports its effect. */
  #change(apply: () => void): void {
    const [wasOpen, wasPaused] = [this.isOpen, this.isPaused];
    apply();
    // A starting node logs only the state that it ends up with.
    if (this.#hasHeardFromPeers && wasPaused !== this.isPaused) {
      if (wasPaused) this.#logger.info({}, 'the cluster was resumed');
      this.#logState();
    }
    if (!wasOpen && this.isOpen) this.#announceOpen();
  }

  #announceOpen(): void {
    for (const listener of [...this.#openListeners]) listener();
  }

  #logState(): void {
    for (const warning of this.warnings) this.#logger.warn({}, warning);
  }

  #store(): void {
    const storage = this.#storage;
    const isPaused = this.#state === 'paused';
    if (storage?.storePause === undefined || (storage.isPauseStored === true) === isPaused) return;
    this.stored = storage
      .storePause(isPaused)
      .catch((error: unknown) =>
        this.#logger.error({ err: error }, 'failed to store whether the cluster is paused'),
      );
  }
}
