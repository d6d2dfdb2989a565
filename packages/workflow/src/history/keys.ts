// The idempotency keys of steps. A key contains the step's name only if that is short and plain, and otherwise a hash of it.
//
// Release 7561df54 always uses the name. So before a round uses its first hashed key, it records a marker entry that no function asks for.
// That release can't replay past the marker and leaves the run stuck, instead of repeating a step under another key. A round without the
// marker has no hashed keys, and can move freely between releases.

import { createHash } from 'node:crypto';
import type { HistoryEntry, StepKind } from '../status.ts';
import type { Named } from './step-id.ts';

/** Release 7561df54 stores this as `needsVersion` when it stops at the marker, and keeps waking the run. */
export const markerVersion = 1e9;

const markerKind = 'format' as StepKind;
const keysName = 'hashed keys, which need a newer @actor/workflow';
const retryName = 'a retry, which needs a newer @actor/workflow';
const pagesName = 'paged results, which need a newer @actor/workflow';

/** Release 7561df54 quotes the name in its error message. */
export const keyMarker = (atMs: number): HistoryEntry => ({
  kind: markerKind,
  name: keysName,
  is: 'done',
  atMs,
  version: markerVersion,
});

/** Release 7561df54 would replay without the results that are in pages. */
export const pageMarker = (atMs: number): HistoryEntry => ({ ...keyMarker(atMs), name: pagesName });

/** Release 7561df54 would give the results of a retried path to other steps, or forget to undo them. */
export const retryMarker = (atMs: number): HistoryEntry => ({ ...keyMarker(atMs), name: retryName });

export const isPageMarker = (entry: HistoryEntry): boolean => isMarker(entry) && entry.name === pagesName;

export const isKeyMarker = (entry: HistoryEntry): boolean => isMarker(entry) && entry.name === keysName;

export const isMarker = (entry: HistoryEntry | undefined): boolean => entry?.kind === markerKind;

/** Returns true if the step has a key, and its name doesn't belong in an HTTP header or another system's log. */
export const needsHash = ({ kind, name }: Named): boolean =>
  (kind === 'step' || kind === 'child') && !/^[\w-]{1,24}$/.test(name);

/** @param entries - the entries of the round, which decide whether its keys are hashed */
export function keyOf(token: string, step: Named, entries: readonly HistoryEntry[]): string {
  const { kind, name, nth = 1 } = step;
  const prefix = `${token}-${kind === 'child' ? 'c' : ''}${nth}`;
  if (!needsHash(step) || !entries.some(isKeyMarker)) return `${prefix}-${name}`;
  // The separator differs, so that a hash never equals a plain name. The token keeps names from being looked up by their hash.
  return `${prefix}_${createHash('sha256').update(`${token} ${name}`).digest('base64url').slice(0, 22)}`;
}
