// The entry point of @actor/testkit. It contains only exports, and everything not exported here is private.
export {
  type Fault,
  type FaultKind,
  faultKinds,
  type FaultPlan,
  type FaultSchedule,
  planFaults,
  shrinkSchedule,
} from '@actor/core/testkit';
export type { TestNodeConfig } from './application-node.ts';
export type { FakeEnqueue, FakeOutbox } from './fake-outbox.ts';
export {
  type FakeConnection,
  FakePostgres,
  fakePostgres,
  type FakePostgresOptions,
  type FakeStatement,
} from './fake-postgres.ts';
export type { TestGateway } from './gateway-access.ts';
export type { ActorLife, History, Observation, ProcessId, Recorded } from './history.ts';
export { checkHistory } from './check-history.ts';
export { checkAccounted, checkCounters } from './guarantees/accounted.ts';
export { checkAnswers } from './guarantees/linearizability.ts';
export { checkAtMostOnce } from './guarantees/at-most-once.ts';
export { checkDeathWatch } from './guarantees/death-watch.ts';
export { checkHeals, type View } from './guarantees/heals.ts';
export { checkLocksEnd } from './guarantees/lock-leaks.ts';
export { checkMinorityStops } from './guarantees/minority-stops.ts';
export { checkOneOwner } from './guarantees/one-owner.ts';
export { checkOrder } from './guarantees/order.ts';
export { checkReliable } from './guarantees/reliable.ts';
export { checkSettles } from './guarantees/settles.ts';
export { checkSuspicion } from './guarantees/suspicion.ts';
export { type PromiseName, promiseNames, type Violation } from './guarantees/violation.ts';
export { rehearseCommand } from './rehearsal/command.ts';
export { type RehearsalOptions, rehearse } from './rehearsal/rehearse.ts';
export type { RehearsalCause, RehearsalOutcome, RehearsalReport } from './rehearsal/report.ts';
export { describeFailure } from './replay.ts';
export { type CalmCluster, simulate, type SimulateOptions } from './simulate.ts';
export type { SimulationResult } from './simulation-result.ts';
export type { SimulatedConfig } from './simulated-cluster.ts';
export type { SimulatedProcess, Workload } from './simulated-process.ts';
export { sleepOn } from './sleep-on.ts';
export {
  type DeployOptions,
  type DrainOutboxOptions,
  testCluster,
  type TestCluster,
  type TestClusterOptions,
  type TestClusterOptionsWithGateway,
} from './test-cluster.ts';
export { type CrashReport, testCrashes, type TestCrashesOptions } from './test-crashes.ts';
export { mixedWorkload, type MixedWorkloadOptions } from './workload.ts';
