// Tracks the lines of an import batch: which of them failed and why, and which were left out.

import { isActorError, type Runtime } from '@actor/core';
import { yieldIfDue } from '@actor/core/internal';
import { messageOf } from '@actor/core/plugin';
import type { EntityKey } from '../../entity-engine/context/entity-parts.ts';
import type { Progress } from './import-ledger.ts';
import type { DataRecord } from './records.ts';
import type { ImportLine, ImportResult } from './requests.ts';
import { transferRefused } from './stored-type.ts';

export interface ParsedLine<R = DataRecord> extends Omit<ImportLine, 'text'> {
  readonly record: R;
}

/** The error of a line that can't be imported. */
export class LineError extends Error {
  readonly line: number;

  constructor(line: number, cause: unknown) {
    super(messageOf(cause), { cause });
    this.line = line;
  }
}

/** Runs `body`, and attributes its error to the line. An outage of the store is not the line's fault. */
export async function atLine<T>(
  { number }: Pick<ImportLine, 'number'>,
  body: () => T | Promise<T>,
): Promise<T> {
  try {
    return await body();
  } catch (error) {
    const isOutage =
      isActorError(error) &&
      (error.outcome === 'unknown' || /^ACTOR_(STORAGE_(IO|UNAVAILABLE)|LEASE_LOST)$/.test(error.code));
    throw isOutage && error.code !== 'ACTOR_NOT_SERIALIZABLE' ? error : new LineError(number, error);
  }
}

const concurrentTasksMax = 100;

/** Runs tasks concurrently. After a failure it starts no further task, and rejects when the others have ended. */
export async function runConcurrently(
  runtime: Runtime,
  tasks: readonly (() => Promise<void>)[],
): Promise<void> {
  const left = tasks.entries();
  const errors = new Map<number, unknown>();
  const work = async (): Promise<void> => {
    for (const [at, task] of left) {
      if (errors.size > 0) return;
      await yieldIfDue(runtime);
      await task().catch((error: unknown) => errors.set(at, error));
    }
  };
  await Promise.all(Array.from({ length: Math.min(concurrentTasksMax, tasks.length) }, work));
  if (errors.size > 0) throw errors.get(Math.min(...errors.keys()));
}

export class ImportTally {
  readonly uncountedTypes: string[] = [];
  readonly obsoleteParts: EntityKey[] = [];
  #repeated = 0;
  readonly #omitted = new Map<string, number>();
  readonly #counts = {
    expired: 0,
    importedStates: 0,
    storedStates: 0,
    removedStates: 0,
    storedMessages: 0,
    removedMessages: 0,
  };

  get result(): ImportResult {
    const { uncountedTypes, parts, obsoleteParts } = this;
    return {
      repeated: this.#repeated,
      omitted: [...this.#omitted],
      counts: this.#counts,
      uncountedTypes,
      parts,
      obsoleteParts,
    };
  }

  /** The parts of the one entity that a check is about. */
  parts: readonly EntityKey[] | undefined;

  omit(what: string): void {
    this.#omitted.set(what, (this.#omitted.get(what) ?? 0) + 1);
  }

  count(what: keyof NonNullable<ImportResult['counts']>, count = 1): void {
    this.#counts[what] += count;
  }

  /** Returns the lines that come after the progress of earlier attempts. */
  skipImported<L extends ParsedLine>(
    lines: readonly L[],
    progress: Progress,
    counter: 'records' | 'messages',
    digest: string,
  ): readonly L[] {
    if ((progress.digest ?? digest) !== digest)
      throw transferRefused(
        'Another version of this file has been imported into this store, in part or in full. Import the unchanged file, or start with an empty store.',
      );
    const left = lines.filter(({ position }) => position > progress[counter]);
    this.#repeated += lines.length - left.length;
    return left;
  }
}
