// The pause state of a node. During the life of a process it only advances, from `unset` through `paused` to
// `resumed`, and each node adopts the most advanced state of its peers. A node that joins a paused cluster
// is therefore paused too, and a node that still has `startPaused` can't pause a cluster that was resumed.

import type { Consensus, Logger, Unsubscribe } from '@actor/core';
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
const leftoverOptionWarning =
  'The cluster was resumed, but this node still has startPaused or ACTOR_START_PAUSED. Remove it, or the cluster pauses again when all nodes restart together.';

export class Pause implements WorkGate {
  readonly #startsPaused: boolean;
  readonly #logger: Logger;
  readonly #openListeners = new Set<() => void>();
  readonly #changeListeners = new Set<() => void>();
  #state: PauseState;
  #hasHeardFromPeers = false;
  #storage: PauseStorage | undefined;
  /** Resolves when the current state is stored. Never rejects. */
  stored: Promise<void> = Promise.resolve();

  constructor(startsPaused: boolean, logger: Logger) {
    this.#startsPaused = startsPaused;
    this.#logger = logger;
    this.#state = startsPaused ? 'paused' : 'unset';
  }

  get state(): PauseState {
    return this.#state;
  }

  get isPaused(): boolean {
    return this.#state === 'paused';
  }

  get isOpen(): boolean {
    return this.#state === 'resumed' || (this.#state === 'unset' && this.#hasHeardFromPeers);
  }

  get warnings(): readonly string[] {
    if (this.isPaused) return [pausedWarning];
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
    const [wasOpen, wasPaused] = [this.isOpen, this.isPaused];
    this.#state = state;
    this.#store();
    // A starting node logs only the state that it ends up with.
    if (this.#hasHeardFromPeers && wasPaused) this.#logger.info({}, 'the cluster was resumed');
    if (this.#hasHeardFromPeers) this.#logState();
    for (const listener of [...this.#changeListeners]) listener();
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
    if (storage?.storePause === undefined || (storage.isPauseStored === true) === this.isPaused) return;
    this.stored = storage
      .storePause(this.isPaused)
      .catch((error: unknown) =>
        this.#logger.error({ err: error }, 'failed to store whether the cluster is paused'),
      );
  }
}
