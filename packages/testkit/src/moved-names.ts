// Re-exports the names of `@actor/testkit/plugin` that may still be imported from `@actor/testkit`. Don't add new names
// here. The types aren't deprecated, because the options and the result of `simulate` use them.

export {
  type Fault,
  type FaultKind,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  faultKinds,
  type FaultPlan,
  type FaultSchedule,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  planFaults,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  shrinkSchedule,
  type ActorLife,
  type History,
  type Observation,
  type ProcessId,
  type Recorded,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkHistory,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkAccounted,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkCounters,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkAnswers,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkAtMostOnce,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkDeathWatch,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkHeals,
  type View,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkLocksEnd,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkMinorityStops,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkOneOwner,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkOrder,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkReliable,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkSettles,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  checkSuspicion,
  type PromiseName,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  promiseNames,
  type Violation,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  describeFailure,
  /** @deprecated Import it from `@actor/testkit/plugin`. */
  mixedWorkload,
  type MixedWorkloadOptions,
} from './plugin/index.ts';
