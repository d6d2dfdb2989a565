// Makes `Date` follow the clock of the simulated process that uses it. All its forms do, because they agree in production too.

/* oxlint-disable no-restricted-globals -- this file replaces the global */

import { GlobalGuard } from './global-guard.ts';

export class SimulatedDate extends GlobalGuard {
  constructor() {
    const nowMs = (): number | undefined => this.runtime?.wallMs();
    super([
      { owner: Date, key: 'now', intercept: nowMs },
      {
        owner: globalThis,
        key: 'Date',
        intercept: () => new Date().toString(),
        construct: (args) => (args.length === 0 ? [nowMs()] : args),
      },
    ]);
  }
}
