// Defines patches and applies them. Browsers load this file, so the code that computes patches is in patch-diff.ts.

/**
 * The keys and indexes that lead from the root of a value to one of its parts.
 * @experimental
 */
export type PatchPath = readonly (string | number)[];

/**
 * One change. Its length identifies it: delete a key, set a value, or splice an array or a string.
 * @experimental
 */
export type PatchOperation =
  | readonly [path: PatchPath]
  | readonly [path: PatchPath, value: unknown]
  | readonly [path: PatchPath, start: number, deleteCount: number, inserted: string | readonly unknown[]];

/**
 * The changes from one value to another, in the order in which they apply.
 * @experimental
 */
export type Patch = readonly PatchOperation[];

type Container = Record<string | number, unknown>;

/**
 * Returns the patched value, and leaves `value` unchanged. Parts that the patch doesn't touch keep their identity.
 * @experimental
 */
export function applyPatch(value: unknown, patch: Patch): unknown {
  // A container is copied only once, however many operations change it.
  const copies = new Set<unknown>();
  const apply = (node: unknown, operation: PatchOperation, depth: number): unknown => {
    const [path, start, deleteCount, inserted] = operation as readonly [PatchPath, number, number, string];
    const key = path[depth];
    if (key === undefined) {
      // Arrays have the same two methods as strings.
      const text = node as string;
      return operation.length > 2
        ? text.slice(0, start).concat(inserted, text.slice(start + deleteCount))
        : start;
    }
    const copy = (
      copies.has(node) ? node : Array.isArray(node) ? node.slice() : { ...(node as Container) }
    ) as Container;
    copies.add(copy);
    if (operation.length < 2 && depth === path.length - 1) delete copy[key];
    // An assignment to the key `__proto__` would change the prototype.
    else
      Object.defineProperty(copy, key, {
        value: apply(copy[key], operation, depth + 1),
        writable: true,
        enumerable: true,
        configurable: true,
      });
    return copy;
  };
  return patch.reduce((node, operation) => apply(node, operation, 0), value);
}
