// The public API of @actor/cluster. Anything that is not exported here is internal.
export { ClusterManager } from './cluster-manager.ts';
export type { ClusterEvent, ClusterStatus, NodeRole } from './monitoring/cluster-event.ts';
export type { ClusterChange, ClusterChangeOptions } from './node/cluster-change.ts';
export type { ClusterUpgrade } from './node/cluster-upgrade.ts';
export type { UpgradedStore } from './upgrade/store-upgrades.ts';
export type { StoredFormat } from './upgrade/stored-formats.ts';
export type { LongRun } from './monitoring/long-runs.ts';
export type { TrendInspection } from './monitoring/trend.ts';
export type {
  CallOutcome,
  ConsoleEntity,
  ConsoleMessage,
  ConsoleQuestions,
  EntityDescription,
  EntityHistory,
  FieldType,
  HistoryStep,
  KindDescription,
  OutboxMessagePage,
  OutboxMessageRef,
  OutboxPageRequest,
  Shown,
  ShownError,
  ShownMessage,
  ShownOutboxMessage,
  ShownReminder,
  ShownState,
} from './console/questions.ts';
export {
  type ConfigFromDefaults,
  type DefaultConfig,
  defaultConfig,
  type Editable,
  type ManagerConfig,
} from './config/default-config.ts';
export type {
  ClusterConfig,
  ClusterDefaults,
  LogLevel,
  NodeChanges,
  Preset,
  Reconfiguration,
} from './config/cluster-config.ts';
export type { EntityEvent, EntityEventsOptions } from './entities/entity-events.ts';
export type { EntitiesOf, EntityHandle, FindableEntities } from './entities/entity-handle.ts';
export type { EntityArguments, EntityOptions, IndexedEntityOptions } from './entities/entity-options.ts';
export type { SingletonOptions } from './entities/singleton.ts';
export type { ConfigFault } from './config/config-fault.ts';
export type { ClusterResume } from './node/cluster-resume.ts';
export type { WorkGate } from './work-gate.ts';
export type { Health } from './monitoring/health.ts';
export type { EntitiesInspection, ShardsInspection } from './entities/entities-inspection.ts';
export type {
  ClusterInspection,
  Inspection,
  LinkInspection,
  MissingNode,
  PartInspection,
  SettingsInspection,
} from './monitoring/inspection.ts';
export { HeartbeatMembership, heartbeats } from './membership/heartbeat-membership.ts';
export type { HeartbeatOptions } from './membership/heartbeat-options.ts';
export type { HeartbeatMessage, JoinMessage, LeaveMessage } from './membership/messages.ts';
export type {
  ExportPage,
  ExportRequest,
  ImportLine,
  ImportRequest,
  ImportResult,
} from './export/requests.ts';
export type { OutboxBacklog, OutboxInspection } from './outbox/outbox-inspection.ts';
export type { OwnershipInspection } from './ownership/agreed-ownership.ts';
export type { Lock, LockOptions } from './ownership/lock.ts';
export type * from './queries/query.ts';
export { defaultRemotingLimits, type RemotingLimits } from './codec/limits.ts';
export { msgpack } from './codec/msgpack.ts';
export type { ActorMessage } from './codec/wire.ts';
export type { NodePart, PartContext } from './node/parts.ts';
export type { EndOptions, NodeStopOptions } from './shutdown.ts';
export type { Receptionist } from './services/receptionist.ts';
export type { RouterOptions } from './services/router.ts';
export {
  type ReplicatedStateContext,
  type ReplicatedStateOptions,
  ReplicatedState,
  replicatedState,
} from './replicated-store/replicated-state.ts';
export { describeRecovery } from './replicated-store/recovery-report.ts';
export type { EntityKey, EntityParts } from './entities/entity-parts.ts';
export type { EntityTypeHooks, RedactionContext, RunOutline } from './entities/entity-type-hooks.ts';
