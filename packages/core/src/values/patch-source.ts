// Holds the newest value of a view, and encodes the patch from each earlier value once for all readers that have it.

import { applyPatch, type Patch } from './patch.ts';
import { diff } from './patch-diff.ts';

/** A shorter patch is sent without comparing it to the whole value, which would have to be encoded for that. */
const comparedPatchLengthMin = 1_024;

/**
 * The newest value of a view, in the form that `toWire` returns. A value is never mutated, so a reader keeps the one
 * that it has sent as the base of its next patch. Successive values share their unchanged parts.
 * @experimental
 */
export class PatchSource {
  #value: unknown;
  #lastChange: { readonly base: unknown; readonly patch: Patch } | undefined;
  readonly #textsByBase = new Map<unknown, string>();

  /** The newest value, or undefined before the first one. */
  get value(): unknown {
    return this.#value;
  }

  /** Applies a patch to the newest value. */
  apply(patch: Patch): void {
    if (patch.length === 0) return;
    this.#lastChange = { base: this.#value, patch };
    this.#value = applyPatch(this.#value, patch);
    this.#textsByBase.clear();
  }

  /** Sets the newest value, and returns the patch that leads to it. */
  replace(value: unknown): Patch {
    const patch = diff(this.#value, value);
    this.apply(patch);
    return patch;
  }

  /**
   * Returns the JSON text of the patch from an earlier `value` to the newest. The patch sets the whole value if that is
   * shorter, or if `base` is undefined.
   */
  patchTextFrom(base: unknown): string {
    let text = this.#textsByBase.get(base);
    if (text !== undefined) return text;
    const last = this.#lastChange;
    text = JSON.stringify(last !== undefined && last.base === base ? last.patch : diff(base, this.#value));
    if (base !== undefined && text.length >= comparedPatchLengthMin) {
      const whole = this.patchTextFrom(undefined);
      if (whole.length < text.length) text = whole;
    }
    this.#textsByBase.set(base, text);
    return text;
  }

  /** Returns the JSON text of the newest value. */
  valueText(): string {
    return this.patchTextFrom(undefined).slice('[[[],'.length, -']]'.length);
  }
}
