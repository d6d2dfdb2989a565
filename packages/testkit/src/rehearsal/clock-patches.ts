// Makes `Date` follow the clock of a rehearsal. All its forms do, because they agree in production too.

/* oxlint-disable no-restricted-globals -- this file replaces the global */

import type { GlobalPatch } from '../global-guard.ts';

export const createClockPatches = (nowMs: () => number): readonly GlobalPatch[] => [
  { owner: Date, key: 'now', intercept: nowMs },
  {
    owner: globalThis,
    key: 'Date',
    intercept: () => new Date(nowMs()).toString(),
    construct: (args) => (args.length === 0 ? [nowMs()] : args),
  },
];
