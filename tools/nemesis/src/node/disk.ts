// A node's disk, which the test can fill up and measure.
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { systemFiles } from '@actor/core/plugin';

type FileSystem = ReturnType<typeof systemFiles>;

const diskFullError = (): Error =>
  Object.assign(new Error('no space left on device'), { code: 'ENOSPC', errno: -28 });

/** Returns the object with each method call passed through `intercept`. */
function intercepted<T extends object>(
  object: T,
  intercept: (method: string | symbol, args: readonly unknown[], call: () => unknown) => unknown,
): T {
  return new Proxy(object, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== 'function') return value;
      return (...args: unknown[]) => intercept(name, args, () => Reflect.apply(value, target, args));
    },
  });
}

/** Returns a file system on which nothing can be written while `isFull` returns true. */
export function fillableFiles(files: FileSystem, isFull: () => boolean): FileSystem {
  const fillable = (file: object): object =>
    intercepted(file, (method, _, call) =>
      isFull() && (method === 'write' || method === 'append') ? Promise.reject(diskFullError()) : call(),
    );
  return intercepted(files, (method, [, mode], call) => {
    if (method !== 'open') return call();
    if (isFull() && mode !== 'read') return Promise.reject(diskFullError());
    return (call() as Promise<object>).then(fillable);
  });
}

export function diskUsage(dir: string): { readonly diskBytes: number; readonly files: number } {
  const sizes = readdirSync(dir, { recursive: true, encoding: 'utf8' }).flatMap((entry) => {
    const stat = statSync(join(dir, entry), { throwIfNoEntry: false });
    return stat?.isFile() ? [stat.size] : [];
  });
  return { diskBytes: sizes.reduce((sum, size) => sum + size, 0), files: sizes.length };
}
