// Makes `Date` follow the clock of the simulated process that uses it. All its forms do, because they agree in production too.

/* oxlint-disable no-restricted-globals -- this file replaces the global */

import { systemRuntime } from '@actor/core';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { GlobalGuard } from './global-guard.ts';

const context = systemRuntime().asyncContext<SimulatedRuntime>();

/** Returns the node's process or the test that the calling code belongs to, or undefined outside `testCluster`. */
export const currentProcess = (): SimulatedRuntime | undefined => context.get();

const nowMs = (): number | undefined => currentProcess()?.wallMs();

export const createDateGuard = (): GlobalGuard =>
  new GlobalGuard(
    [
      { owner: Date, key: 'now', intercept: nowMs },
      {
        owner: globalThis,
        key: 'Date',
        intercept: () => new Date().toString(),
        construct: (args) => (args.length === 0 ? [nowMs()] : args),
      },
    ],
    context,
  );
