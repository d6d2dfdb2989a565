// Encodes a save as a log entry that holds only a patch.

import { assert } from '@actor/core/plugin';
import { contentOf, type StateCommand } from './state-codec.ts';
import { applyPatch, createPatch } from './value-patch.ts';

interface PatchEntry {
  readonly entry: Uint8Array;
  /** Restores the value from the patch and its base, and encodes the original save, for a group that rejects the patch. */
  readonly encodeWhole: () => Uint8Array;
}

/** Returns undefined if the save has to be proposed whole. */
export function encodePatch(
  save: Exclude<StateCommand, { kind: 'claim' }>,
  base: Uint8Array,
  encode: (command: StateCommand) => Uint8Array,
  entryMaxBytes: number,
): PatchEntry | undefined {
  const { key, fence, limits } = save;
  const value = contentOf(save);
  const patch = createPatch(base, value);
  if (patch === undefined) return undefined;
  const entry = encode({ kind: 'patch', key, patch, fence, limits });
  // A save that is too large for an entry gets no patch, because its state could then never be written whole again.
  if (entry.length - patch.length + value.length > entryMaxBytes) return undefined;
  const encodeWhole = (): Uint8Array => {
    const bytes = applyPatch(base, patch);
    assert(bytes !== undefined, 'the replaced value is unchanged until the write has settled');
    return encode({ kind: 'write', key, write: { kind: 'save', bytes }, fence, limits });
  };
  return { entry, encodeWhole };
}
