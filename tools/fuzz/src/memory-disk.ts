// An in-memory file system without delays, so that a corrupted store can be opened thousands of times per
// second.

import type { FileHandle, FileSystem } from '@actor/core/plugin';

export type Files = Map<string, Buffer>;

/** Returns a file system that reads and modifies the given map. */
export function memoryFileSystem(files: Files): FileSystem {
  const contentOf = (path: string): Buffer => {
    const content = files.get(path);
    if (content !== undefined) return content;
    throw Object.assign(new Error(`ENOENT: there is no file ${path}`), { code: 'ENOENT' });
  };
  const handleOf = (first: string): FileHandle => {
    // An open handle stays valid after its file is renamed.
    let content = contentOf(first);
    const replace = (next: Buffer): void => {
      for (const [path, known] of files) if (known === content) files.set(path, next);
      content = next;
    };
    return {
      read: async (into, position) => content.copy(into, 0, position),
      write: async (bytes, position) => {
        const missing = position + bytes.length - content.length;
        if (missing > 0) replace(Buffer.concat([content, Buffer.alloc(missing)]));
        content.set(bytes, position);
      },
      truncate: async (size) => replace(Buffer.from(content.subarray(0, size))),
      size: async () => content.length,
      datasync: async () => {},
      close: async () => {},
    };
  };
  return {
    open: async (path, mode) => {
      if (mode === 'create' || (mode === 'write' && !files.has(path))) files.set(path, Buffer.alloc(0));
      return handleOf(path);
    },
    rename: async (from, to) => {
      files.set(to, contentOf(from));
      files.delete(from);
    },
    unlink: async (path) => void files.delete(path),
    makeDirectory: async () => {},
    list: async (dir) =>
      [...files.keys()]
        .filter((path) => path.startsWith(`${dir}/`) && !path.slice(dir.length + 1).includes('/'))
        .map((path) => path.slice(dir.length + 1))
        .toSorted(),
    syncDirectory: async () => {},
    lock: async () => ({ release: async () => {} }),
  };
}
