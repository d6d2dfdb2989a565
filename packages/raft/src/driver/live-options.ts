// Distributes the options that can change at runtime. Components read these values from their options object
// on every use, so a change is written into those objects.
import type { ResolvedRaftOptions, TickTiming } from '../options.ts';

export interface Tunables extends Pick<
  ResolvedRaftOptions,
  | 'votersMax'
  | 'voterReplaceAfterMs'
  | 'proposalMaxBytes'
  | 'pendingMaxBytes'
  | 'snapshotAfterBytes'
  | 'keepEntries'
> {
  readonly electionTimeoutMs: number;
}

export class LiveOptions {
  readonly #trackedOptions: object[] = [];
  #currentValues: Tunables;

  constructor(options: ResolvedRaftOptions, tickTiming: TickTiming) {
    this.#currentValues = pickTunables(options, tickTiming);
  }

  /**
   * Returns a copy of a component's options that also contains the options that can change at runtime. The
   * copy is updated in place whenever they change.
   */
  createAutoUpdatedCopy<Options extends object>(options: Options): Options & Tunables {
    const target = { ...options, ...this.#currentValues };
    this.#trackedOptions.push(target);
    return target;
  }

  applyOptions(options: ResolvedRaftOptions, tickTiming: TickTiming): void {
    this.#currentValues = pickTunables(options, tickTiming);
    for (const target of this.#trackedOptions) Object.assign(target, this.#currentValues);
  }
}

function pickTunables(options: ResolvedRaftOptions, { electionTimeoutMs }: TickTiming): Tunables {
  return {
    votersMax: options.votersMax,
    voterReplaceAfterMs: options.voterReplaceAfterMs,
    proposalMaxBytes: options.proposalMaxBytes,
    pendingMaxBytes: options.pendingMaxBytes,
    snapshotAfterBytes: options.snapshotAfterBytes,
    keepEntries: options.keepEntries,
    electionTimeoutMs,
  };
}
