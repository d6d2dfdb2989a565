// Step ids. Within a round, a step is identified by its kind, its name and the number of earlier uses of that
// name.

import type { HistoryEntry, StepKind } from '../contract/status.ts';

export type StepIdentity = Pick<HistoryEntry, 'kind' | 'name' | 'nth'>;

export const stepIdOf = ({ kind, name, nth = 1 }: StepIdentity): string => `${kind} ${nth} ${name}`;

/** Parses a step id. This is the inverse of `stepIdOf`. */
export function parseStepId(id: string): StepIdentity {
  const [, kind = '', nth = '1', name = ''] = /^(\S+) (\d+) (.*)$/s.exec(id) ?? [];
  return { kind: kind as StepKind, name, ...(nth !== '1' && { nth: Number(nth) }) };
}

/** Returns true for steps, calls and children, which act outside the run and can be undone. */
export const hasSideEffects = ({ kind }: StepIdentity): boolean =>
  kind === 'step' || kind === 'call' || kind === 'child';

/** Describes a step in an error message. */
export const describeStep = ({ kind, name, nth }: StepIdentity): string =>
  `${kind} "${name}"${nth === undefined ? '' : ` number ${nth}`}`;

/**
 * Removes the entity's id from the default name of a call, which is `protocol.message id`. The names of protocols and
 * messages have no dots or spaces.
 */
export const withoutEntityId = (name: string): string =>
  name.replace(/^([\w-]+\.[\w$-]*|[\w-]{170}) .*$/s, '$1');
