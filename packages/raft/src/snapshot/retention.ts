// Deletes snapshot files that are no longer needed. Each group keeps its newest snapshot. Other files are
// kept while they are being read or written.

import type { Timer } from '@actor/core';
import { assert, type FileSystem, type PluginContext, systemCode } from '@actor/core/plugin';

import type { SnapshotKey } from './snapshot-file.ts';

export interface SnapshotDirectory extends Pick<PluginContext, 'runtime' | 'logger'> {
  /** The file system. A node with an in-memory log uses `memoryFiles()`. */
  readonly files: Omit<FileSystem, 'lock'>;
  readonly dir: string;
}

/**
 * The type of a file. `part` is a partial download from another node, and `draft` is an unfinished local
 * snapshot.
 */
type SnapshotFileKind = 'snapshot' | 'part' | 'draft';

/** How long a superseded snapshot is retained after it was last read, in milliseconds. */
const idleMs = 60_000;
const fileNamePattern =
  /^(?<group>[0-9a-f]{8})-(?<index>[0-9a-f]{14})-(?<term>[0-9a-f]{14})\.(?<kind>snapshot|part|draft)$/;

const toPaddedHex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');

export const snapshotFileName = ({ group, index, term }: SnapshotKey, kind: SnapshotFileKind): string =>
  `${toPaddedHex(group, 8)}-${toPaddedHex(index, 14)}-${toPaddedHex(term, 14)}.${kind}`;

export interface ParsedFileName {
  readonly name: string;
  readonly group: number;
  readonly index: number;
  readonly kind: string;
}

function parseFileName(name: string): ParsedFileName | undefined {
  const found = fileNamePattern.exec(name)?.groups;
  if (found === undefined) return undefined;
  const number = (field: string): number => Number.parseInt(found[field] ?? '', 16);
  return { name, group: number('group'), index: number('index'), kind: found['kind'] ?? '' };
}

export class SnapshotRetention {
  readonly #directory: SnapshotDirectory;
  readonly #protectedUntilMs = new Map<string, number>();
  /** The index of the oldest snapshot that each group still needs. */
  readonly #oldestNeededIndexByGroup = new Map<number, number>();
  #sweepTimer: Timer | undefined;
  #isStopped = false;

  constructor(directory: SnapshotDirectory) {
    this.#directory = directory;
  }

  stop(): void {
    this.#isStopped = true;
    this.#sweepTimer?.cancel();
  }

  /** Protects a file from deletion for `idleMs`, because its reader may request more of it. */
  touch(name: string): void {
    this.#protectedUntilMs.set(name, this.#directory.runtime.monotonicMs() + idleMs);
  }

  /** Protects a file from deletion while `body` writes it. */
  async protectWhileWriting<T>(name: string, body: () => Promise<T>): Promise<T> {
    assert(this.#protectedUntilMs.get(name) !== Infinity, `${name} must have only one writer`);
    this.#protectedUntilMs.set(name, Infinity);
    try {
      return await body();
    } finally {
      this.#protectedUntilMs.delete(name);
    }
  }

  retain(group: number, index: number): Promise<void> {
    this.#oldestNeededIndexByGroup.set(group, index);
    return this.#deleteObsoleteFiles();
  }

  async #deleteObsoleteFiles(): Promise<void> {
    const held = await this.remove(
      ({ group, index }) => index < (this.#oldestNeededIndexByGroup.get(group) ?? 0),
    );
    this.#sweepTimer?.cancel();
    if (held > 0 && !this.#isStopped)
      this.#sweepTimer = this.#directory.runtime.after(idleMs, () => void this.#deleteObsoleteFiles());
  }

  /**
   * Deletes the matching files, and returns how many were skipped because they are in use. A failure is only
   * logged, since it costs nothing but disk space.
   */
  async remove(isObsolete: (found: ParsedFileName) => boolean): Promise<number> {
    const { files, dir, runtime, logger } = this.#directory;
    let held = 0;
    try {
      for (const name of await files.list(dir)) {
        const found = parseFileName(name);
        if (found === undefined || !isObsolete(found)) continue;
        if ((this.#protectedUntilMs.get(name) ?? 0) > runtime.monotonicMs()) {
          held += 1;
          continue;
        }
        this.#protectedUntilMs.delete(name);
        await files.unlink(`${dir}/${name}`).catch((error: unknown) => {
          // Ignore a missing file, which a concurrent cleanup has already deleted.
          if (systemCode(error) !== 'ENOENT') throw error;
        });
      }
    } catch (error) {
      logger.warn({ err: error }, 'failed to delete an old Raft snapshot');
    }
    return held;
  }
}
