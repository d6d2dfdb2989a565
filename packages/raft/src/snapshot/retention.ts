// Which files of a directory of snapshots stay. A group needs its newest one; an older one that somebody is reading, and one
// that is being written, is held until that ends.

import type { Timer } from '@actor/core';
import { assert, type FileSystem, type PluginContext, systemCode } from '@actor/core/plugin';

import type { SnapshotPlace } from './snapshot-file.ts';

export interface SnapshotDirectory extends Pick<PluginContext, 'runtime' | 'logger'> {
  /** `memoryFiles()` for a node that forgets. */
  readonly files: Omit<FileSystem, 'lock'>;
  readonly dir: string;
}

/** `part`: what has come of another node's snapshot. `draft`: what this node never finished. */
type Kind = 'snapshot' | 'part' | 'draft';

const names =
  /^(?<group>[0-9a-f]{8})-(?<index>[0-9a-f]{14})-(?<term>[0-9a-f]{14})\.(?<kind>snapshot|part|draft)$/;

const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');

export const nameOf = ({ group, index, term }: SnapshotPlace, kind: Kind): string =>
  `${hex(group, 8)}-${hex(index, 14)}-${hex(term, 14)}.${kind}`;

export interface Named {
  readonly name: string;
  readonly group: number;
  readonly index: number;
  readonly kind: string;
}

function parse(name: string): Named | undefined {
  const found = names.exec(name)?.groups;
  if (found === undefined) return undefined;
  const number = (field: string): number => Number.parseInt(found[field] ?? '', 16);
  return { name, group: number('group'), index: number('index'), kind: found['kind'] ?? '' };
}

export class Retention {
  readonly #directory: SnapshotDirectory;
  readonly #idleMs: number;
  readonly #heldUntilMs = new Map<string, number>();
  /** Before which index a group needs nothing. */
  readonly #oldestNeeded = new Map<number, number>();
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(directory: SnapshotDirectory, idleMs: number) {
    this.#directory = directory;
    this.#idleMs = idleMs;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Somebody reads the file, and may come back for more of it. */
  touch(name: string): void {
    this.#heldUntilMs.set(name, this.#directory.runtime.monotonicMs() + this.#idleMs);
  }

  /** The file stays while the body writes it. */
  async holding<T>(name: string, body: () => Promise<T>): Promise<T> {
    assert(this.#heldUntilMs.get(name) !== Infinity, `${name} has one writer`);
    this.#heldUntilMs.set(name, Infinity);
    try {
      return await body();
    } finally {
      this.#heldUntilMs.delete(name);
    }
  }

  retain(group: number, index: number): Promise<void> {
    this.#oldestNeeded.set(group, index);
    return this.#sweep();
  }

  async #sweep(): Promise<void> {
    const held = await this.remove(({ group, index }) => index < (this.#oldestNeeded.get(group) ?? 0));
    this.#timer?.cancel();
    if (held > 0 && !this.#isStopped)
      this.#timer = this.#directory.runtime.after(this.#idleMs, () => void this.#sweep());
  }

  /** Returns how many of them are held. Nothing is lost with a file that can't be removed but space. */
  async remove(isUseless: (found: Named) => boolean): Promise<number> {
    const { files, dir, runtime, logger } = this.#directory;
    let held = 0;
    try {
      for (const name of await files.list(dir)) {
        const found = parse(name);
        if (found === undefined || !isUseless(found)) continue;
        if ((this.#heldUntilMs.get(name) ?? 0) > runtime.monotonicMs()) {
          held += 1;
          continue;
        }
        this.#heldUntilMs.delete(name);
        await files.unlink(`${dir}/${name}`).catch((error: unknown) => {
          // A concurrent sweep has removed it.
          if (systemCode(error) !== 'ENOENT') throw error;
        });
      }
    } catch (error) {
      logger.warn({ err: error }, 'An old snapshot could not be removed');
    }
    return held;
  }
}
