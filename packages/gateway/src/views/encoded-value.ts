// The newest value of a view, and its encodings for clients. Each encoding is computed on first use and then
// shared, so the work for a change depends on how many different values the clients have, not on how many
// clients there are.

import { fromWire, type Patch, type PatchSource } from '@actor/core/internal';
import { toPlainJson } from '../plain-json.ts';

/** An `item` frame. `bytes` is the same text as UTF-8, if the frame is shared. */
export interface ItemFrame {
  readonly text: string;
  readonly bytes?: Uint8Array | undefined;
}

/**
 * Frames with the same patch differ only in the call id, and pages that run the same code tend to use the
 * same ids. These limits bound the memory of the frames that are cached for one patch.
 */
const cachedFramesMax = 64;
const cachedPatchMaxChars = 1_024;

const toItemText = (id: number, json: string): string => `{"item":${id},"p":${json}}`;

export class EncodedValue {
  readonly #source: PatchSource;
  /** The value to which the caches below belong. */
  #cachedTree: unknown;
  readonly #framesByPatch = new Map<string, Map<number, ItemFrame>>();
  #plainJson: string | undefined;
  /** The value's JSON text is at most this long. */
  #lengthBound = 0;

  constructor(source: PatchSource) {
    this.#source = source;
  }

  /** The value as `toWire` returns it. It is never mutated, and shares unchanged parts with earlier values. */
  get tree(): unknown {
    return this.#source.value;
  }

  /** The value as JSON without type tags, for HTTP. */
  get plainJson(): string {
    this.#clearOutdatedCaches();
    return (this.#plainJson ??= toPlainJson(fromWire(this.tree)));
  }

  /**
   * Returns true if the value's JSON text has at most `maxLength` characters. Call it with each patch that was applied.
   * A patch adds less than its own length, so the whole value is measured only when it may be too long.
   */
  fitsAfter(patch: Patch, maxLength: number): boolean {
    this.#lengthBound += JSON.stringify(patch).length;
    if (this.#lengthBound > maxLength) this.#lengthBound = this.#source.valueText().length;
    return this.#lengthBound <= maxLength;
  }

  get text(): string {
    return this.#source.valueText();
  }

  wholeFrame(id: number): ItemFrame {
    return { text: toItemText(id, this.#source.valueText()) };
  }

  /** @param base - The earlier `tree` that the client has, or undefined if it has none. */
  patchFrame(id: number, base: unknown): ItemFrame {
    const patch = this.#source.patchTextFrom(base);
    if (patch.length > cachedPatchMaxChars) return { text: toItemText(id, patch) };
    this.#clearOutdatedCaches();
    let frames = this.#framesByPatch.get(patch);
    if (frames === undefined) this.#framesByPatch.set(patch, (frames = new Map<number, ItemFrame>()));
    const cached = frames.get(id);
    if (cached !== undefined) return cached;
    const text = toItemText(id, patch);
    if (frames.size >= cachedFramesMax) return { text };
    const frame = { text, bytes: Buffer.from(text) };
    frames.set(id, frame);
    return frame;
  }

  #clearOutdatedCaches(): void {
    if (this.#cachedTree === this.tree) return;
    this.#cachedTree = this.tree;
    this.#framesByPatch.clear();
    this.#plainJson = undefined;
  }
}
