// The entry point `@actor/testkit/plugin`, with which a plugin or the library itself is tested against the guarantees.
// An application's tests need none of these exports.
export type { ActorLife, History, Observation, ProcessId, Recorded } from '../history.ts';
export { checkHistory } from '../check-history.ts';
export { checkAccounted, checkCounters } from '../guarantees/accounted.ts';
export { checkAnswers } from '../guarantees/linearizability.ts';
export { checkAtMostOnce } from '../guarantees/at-most-once.ts';
export { checkDeathWatch } from '../guarantees/death-watch.ts';
export { checkHeals, type View } from '../guarantees/heals.ts';
export { checkLocksEnd } from '../guarantees/lock-leaks.ts';
export { checkMinorityStops } from '../guarantees/minority-stops.ts';
export { checkOneOwner } from '../guarantees/one-owner.ts';
export { checkOrder } from '../guarantees/order.ts';
export { checkReliable } from '../guarantees/reliable.ts';
export { checkSettles } from '../guarantees/settles.ts';
export { checkSuspicion } from '../guarantees/suspicion.ts';
export { type PromiseName, promiseNames, type Violation } from '../guarantees/violation.ts';
export { describeFailure } from '../replay.ts';
export { mixedWorkload, type MixedWorkloadOptions } from '../workload.ts';
export { type SteppedTest, steppedTest, type SteppedTestOptions } from '../stepped-test.ts';
