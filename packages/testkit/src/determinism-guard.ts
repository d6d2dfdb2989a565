// Prevents simulated code from using real time and randomness. When a workload or an actor calls such a global, it
// throws an error that names the calling line.

import { ActorError } from '@actor/core';
import { type GlobalFunction, GlobalGuard, type GlobalPatch } from './global-guard.ts';

const clock =
  'the clock of the actor or the simulated process (ctx.now, runtime.wallMs, runtime.monotonicMs)';
const timer = 'a timer of the actor or the simulated process (ctx.after, ctx.every, runtime.after)';
const alternativesByGlobal = {
  'Date.now': clock,
  'performance.now': clock,
  'Math.random': 'the random source of the simulated process (random, runtime.random)',
  setTimeout: timer,
  setInterval: timer,
  fetch: 'a fake service inside the simulation',
};

export class DeterminismGuard extends GlobalGuard {
  /** Creates a guard. `report` is called once for each offending call site. */
  constructor(report: (text: string) => void) {
    const reported = new Set<string>();
    const patches = Object.entries(alternativesByGlobal).flatMap(([name, instead]): GlobalPatch[] => {
      const [key = name, ownerName = 'globalThis'] = name.split('.').reverse();
      const owner: unknown = Reflect.get(globalThis, ownerName);
      const intercept = (called: GlobalFunction): void => {
        const place = findCallSite(called);
        if (place === undefined) return;
        const text = `${name} is not deterministic, so this run can't be reproduced from its seed: ${place}. Use ${instead}.`;
        if (!reported.has(text)) report(text);
        reported.add(text);
        throw new ActorError('ACTOR_NOT_DETERMINISTIC', text, { details: { name, place } });
      };
      return owner instanceof Object ? [{ owner, key, intercept }] : [];
    });
    super(patches);
  }
}

/** Returns the location of the caller, or undefined if the caller is Node itself or a library. */
function findCallSite(call: GlobalFunction): string | undefined {
  const trace: { stack?: string } = {};
  Error.captureStackTrace(trace, call);
  const caller = (trace.stack ?? '')
    .split('\n')
    .slice(1)
    .find((line) => !line.includes('<anonymous>') && !line.includes('system-replay-guard'));
  if (caller === undefined || /node:|[\\/]node_modules[\\/]/.test(caller)) return undefined;
  return /((?:file:\/\/)?(?:\/|[A-Za-z]:\\)[^()]*:\d+:\d+)\)?$/.exec(caller)?.[1] ?? caller.trim();
}
