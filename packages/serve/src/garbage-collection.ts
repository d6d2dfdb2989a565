// Works around a costly default of the garbage collector in Node.js 24.

import { setFlagsFromString } from 'node:v8';

/**
 * Makes V8 count buffers in the heap's own limit. V8 13.6 otherwise starts a full collection for every 64 MB of
 * short-lived buffers, which each write of a large state allocates (nodejs/node#61967). Other versions need no flag, and
 * may not know this one.
 */
export function avoidFullCollectionsForBuffers(): void {
  if (process.versions.v8.startsWith('13.6.'))
    setFlagsFromString('--external-memory-accounted-in-global-limit');
}
