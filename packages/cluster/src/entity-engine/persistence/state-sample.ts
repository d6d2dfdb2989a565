// Finds the outline of a type's initial state, although no entity is there to provide the argument of `state()`.
// `args` may reject a made-up id, or find nothing in it. Neither says anything about the state of a real entity, so
// whatever comes from the argument then has the kind `any`.

import { uncheckedState } from '@actor/core/internal';
import { anyOutline, type Outline, outlineOf } from './state-outline.ts';

/** The number of elements that a placeholder has, for a destructuring such as `[tenant, user] = id.split(':')`. */
const placeholderLength = 8;
/** Ends a loop that would follow a placeholder forever. */
const placeholderReadsMax = 10_000;

/** Returns undefined if `state` throws both for the result of `sampleArgs` and for a placeholder. */
export function outlineOfState(
  state: (args: unknown) => unknown,
  sampleArgs: () => unknown,
): Outline | undefined {
  const outlineWith = (getArgs: () => unknown, create = state): Outline | undefined => {
    try {
      const args = getArgs();
      // What differs between two calls, such as a random key, is no part of the outline.
      return outlineOf([create(args), create(args)]);
    } catch {
      return undefined;
    }
  };
  // Any use of a revoked proxy throws, so `sampleArgs` is called only if `state` needs its result.
  const { proxy: unusable, revoke } = Proxy.revocable({}, {});
  revoke();
  const independent = outlineWith(() => unusable);
  if (independent !== undefined) return independent;
  const [sampled, open] = [outlineWith(sampleArgs), outlineWith(createPlaceholder, uncheckedState(state))];
  return sampled === undefined ? open : withoutGaps(sampled, open);
}

/** Returns a value that is its own property, element and result, and that converts to the string `0`. */
function createPlaceholder(): unknown {
  let reads = 0;
  const placeholder: unknown = new Proxy(() => {}, {
    apply: () => placeholder,
    get(_, name) {
      if ((reads += 1) > placeholderReadsMax) throw new RangeError('The placeholder was read too often.');
      if (name === Symbol.toPrimitive) return () => '0';
      if (name !== Symbol.iterator) return placeholder;
      return () => Array.from({ length: placeholderLength }, () => placeholder).values();
    },
  });
  return placeholder;
}

/** Replaces each `undefined` and `null` that has come from the argument with `any`. */
function withoutGaps(sampled: Outline, open: Outline | undefined): Outline {
  const { kind, fields, element } = sampled;
  if (open === undefined) return sampled;
  if (kind === 'undefined' || kind === 'null') return open.kind === kind ? sampled : anyOutline;
  const isOpen = open.kind === 'any';
  if (element !== undefined) return { kind, element: withoutGaps(element, isOpen ? open : open.element) };
  if (fields === undefined) return sampled;
  const others = new Map(open.fields);
  return {
    kind,
    fields: fields.map(([name, field]) => [name, withoutGaps(field, others.get(name) ?? anyOutline)]),
  };
}
