// Notices a change of the program's files. It watches folders: many editors, and git, save a file by putting a new one in its place, and a
// watch of the file would stay with the old one.

import { existsSync, type FSWatcher, readdirSync, realpathSync, statSync, watch } from 'node:fs';
import { basename, dirname, extname, join, resolve, sep } from 'node:path';
import { messageOf } from '@actor/core/plugin';

const foldersMax = 1_000;
/** What tools write there is no change of the program, and the program may write it at each start. */
const generated = /^(\.|(node_modules|dist|build|out|public|coverage)$)/;
/** What editors keep beside a file. */
const scratch = /^[.#]|~$/;

export class Watcher {
  readonly #changed: (path: string) => void;
  readonly #say: (text: string) => void;
  readonly #watchers = new Map<string, FSWatcher>();
  readonly #files = new Set<string>();
  /** Each says by its name whether a file below the root counts. */
  readonly #trees: { readonly root: string; readonly counts: (name: string) => boolean }[] = [];
  #hasWarned = false;

  constructor(changed: (path: string) => void, say: (text: string) => void) {
    this.#changed = changed;
    this.#say = say;
  }

  /** The file need not exist yet. Of a symbolic link, the target counts too. */
  addFile(path: string): void {
    const file = resolve(path);
    this.#files.add(file);
    // The outer folder tells when a build makes the inner one anew.
    for (const folder of [dirname(file), dirname(dirname(file))])
      if (!this.#watchers.has(folder)) this.#watch(folder);
    const target = targetOf(file);
    if (target !== file) this.addFile(target);
  }

  /** A file, or all that is in a folder. */
  addPath(path: string): void {
    this.#addTree(resolve(path), (name) => !scratch.test(name));
  }

  /** The files of the program's language at or below its folder, also those that it has not imported: a thread may, or the next run. */
  addSources(program: string): void {
    const language = languageOf(program);
    this.addFile(program);
    if (language === undefined) return;
    this.#addTree(dirname(resolve(program)), (name) => !scratch.test(name) && languageOf(name) === language);
  }

  close(): void {
    for (const watcher of this.#watchers.values()) watcher.close();
  }

  #addTree(root: string, counts: (name: string) => boolean): void {
    this.#trees.push({ root, counts });
    this.addFile(root);
    this.#visit(root);
  }

  #treesOver(path: string): { readonly counts: (name: string) => boolean }[] {
    return this.#trees.filter(({ root }) => {
      const between = dirname(path).slice(root.length).split(sep);
      return path.startsWith(root + sep) && !between.some((name) => generated.test(name));
    });
  }

  #counts(path: string): boolean {
    return this.#files.has(path) || this.#treesOver(path).some(({ counts }) => counts(basename(path)));
  }

  /** Watches a folder that may be new, and those below it. Says whether a file in them counts. */
  #visit(folder: string): boolean {
    const isWanted = this.#watchers.has(folder) || this.#treesOver(join(folder, 'any')).length > 0;
    try {
      if (!isWanted || !statSync(folder).isDirectory()) return false;
      // Before the list is read, so that each file is in the list or has its event.
      if (!this.#watch(folder)) return false;
      return readdirSync(folder, { withFileTypes: true })
        .map((entry) =>
          entry.isDirectory()
            ? this.#visit(join(folder, entry.name))
            : this.#counts(join(folder, entry.name)),
        )
        .includes(true);
    } catch {
      // It has gone.
      return false;
    }
  }

  #watch(folder: string): boolean {
    try {
      this.#watchers.get(folder)?.close();
      this.#watchers.delete(folder);
      if (this.#watchers.size >= foldersMax) throw new Error(`${foldersMax} folders are watched already`);
      const watcher = watch(folder, (event, name) => {
        const path = join(folder, name ?? '');
        if ((event === 'rename' && this.#visit(path)) || this.#counts(path)) this.#changed(path);
      });
      this.#watchers.set(
        folder,
        watcher.on('error', () => {}),
      );
      return true;
    } catch (error) {
      if (this.#hasWarned || !existsSync(folder)) return false;
      this.#hasWarned = true;
      this.#say(`A change in ${folder} will not restart the program: ${messageOf(error)}\n`);
      return false;
    }
  }
}

function targetOf(file: string): string {
  try {
    return realpathSync(file);
  } catch {
    return file;
  }
}

const languageOf = (file: string): string | undefined => /^\.[cm]?([jt]s)x?$/.exec(extname(file))?.[1];
