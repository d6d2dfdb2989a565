// Re-exports the names of `@actor/core/plugin` that applications may still import from `@actor/core`. Don't
// add new names here.
//
// The deprecation tag is repeated on each name, because TypeScript ignores one on a whole `export` statement.
// The tag can't be on the original declaration either, because that would also deprecate the import from
// `@actor/core/plugin`.

export {
  /** @deprecated Import it from `@actor/core/plugin`. */
  aboutPeer,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type AddressBook,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type AppendSize,
  /** @deprecated Import it from `@actor/core/plugin`. */
  assert,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type AsyncContext,
  /** @deprecated Import it from `@actor/core/plugin`. */
  bytesAfter,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Channel,
  /** @deprecated Import it from `@actor/core/plugin`. */
  clockDriftMax,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type ClusterTraits,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Complete,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type ConsensusContext,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type ConsensusFactory,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type DatagramNetwork,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type DatagramPort,
  /** @deprecated Import it from `@actor/core/plugin`. */
  defaultTiming,
  /** @deprecated Import it from `@actor/core/plugin`. */
  demandEpoch,
  /** @deprecated Import it from `@actor/core/plugin`. */
  demandLock,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type DirectoryLock,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Discovery,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type DiscoveryFactory,
  /** @deprecated Import it from `@actor/core/plugin`. */
  errorHead,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type ErrorHead,
  /** @deprecated Import it from `@actor/core/plugin`. */
  eventHeadBytes,
  /** @deprecated Import it from `@actor/core/plugin`. */
  featureNameMaxBytes,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Features,
  /** @deprecated Import it from `@actor/core/plugin`. */
  featuresMax,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Fence,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type FileHandle,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type FileSystem,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type HardState,
  /** @deprecated Import it from `@actor/core/plugin`. */
  isError,
  /** @deprecated Import it from `@actor/core/plugin`. */
  judgeWrite,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Lane,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type LoadOptions,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type LogBounds,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type LogDamage,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type LogEntry,
  /** @deprecated Import it from `@actor/core/plugin`. */
  LogGate,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type LogGateOptions,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type LogPosition,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type LogState,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type LogStorage,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type LogWrite,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Membership,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type MembershipContext,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type MembershipFactory,
  /** @deprecated Import it from `@actor/core/plugin`. */
  messageOf,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Moment,
  /** @deprecated Import it from `@actor/core/plugin`. */
  momentOf,
  /** @deprecated Import it from `@actor/core/plugin`. */
  msSince,
  /** @deprecated Import it from `@actor/core/plugin`. */
  noMetrics,
  /** @deprecated Import it from `@actor/core/plugin`. */
  noState,
  /** @deprecated Import it from `@actor/core/plugin`. */
  onAbort,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type OpenMode,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type OwnedState,
  /** @deprecated Import it from `@actor/core/plugin`. */
  pause,
  /** @deprecated Import it from `@actor/core/plugin`. */
  PeerFeatures,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type PeerIdentity,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type PluginContext,
  /** @deprecated Import it from `@actor/core/plugin`. */
  pluginHost,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type PluginHost,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type PluginHostOptions,
  /** @deprecated Import it from `@actor/core/plugin`. */
  readVersion,
  /** @deprecated Import it from `@actor/core/plugin`. */
  requireText,
  /** @deprecated Import it from `@actor/core/plugin`. */
  requireWhole,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type SaveWriteOptions,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Serializer,
  /** @deprecated Import it from `@actor/core/plugin`. */
  shown,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type SnapshotMark,
  /** @deprecated Import it from `@actor/core/plugin`. */
  stackOf,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Startable,
  /** @deprecated Import it from `@actor/core/plugin`. */
  stateLimits,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type StateLimits,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type StateMark,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type StateRefusal,
  /** @deprecated Import it from `@actor/core/plugin`. */
  stateRefused,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type StateStoreContext,
  /** @deprecated Import it from `@actor/core/plugin`. */
  StateTable,
  /** @deprecated Import it from `@actor/core/plugin`. */
  stateTaken,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type StateWrite,
  /** @deprecated Import it from `@actor/core/plugin`. */
  storageCorrupt,
  /** @deprecated Import it from `@actor/core/plugin`. */
  storageError,
  /** @deprecated Import it from `@actor/core/plugin`. */
  storageForeign,
  /** @deprecated Import it from `@actor/core/plugin`. */
  storageFull,
  /** @deprecated Import it from `@actor/core/plugin`. */
  StorageLife,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type StorageLifeOptions,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type StoredState,
  /** @deprecated Import it from `@actor/core/plugin`. */
  syncAncestors,
  /** @deprecated Import it from `@actor/core/plugin`. */
  systemCode,
  /** @deprecated Import it from `@actor/core/plugin`. */
  systemDatagrams,
  /** @deprecated Import it from `@actor/core/plugin`. */
  systemFiles,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Thread,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type ThreadOptions,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Threads,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Timing,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Transport,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type TransportContext,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type TransportFactory,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type TransportFeatures,
  /** @deprecated Import it from `@actor/core/plugin`. */
  type Versioned,
  /** @deprecated Import it from `@actor/core/plugin`. */
  withVersion,
} from './plugin/index.ts';

export {
  /** @deprecated Only the `@actor/*` packages need it. */
  type Addressee,
  /** @deprecated Only the `@actor/*` packages need it. */
  afterReactions,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Cause,
  /** @deprecated Only the `@actor/*` packages need it. */
  causesMax,
  /** @deprecated Only the `@actor/*` packages need it. */
  Deadlines,
  /** @deprecated Only the `@actor/*` packages need it. */
  describeIssues,
  /** @deprecated Only the `@actor/*` packages need it. */
  type EntityMessages,
  /** @deprecated Only the `@actor/*` packages need it. */
  EntityProtocol,
  /** @deprecated Only the `@actor/*` packages need it. */
  Envelope,
  /** @deprecated Only the `@actor/*` packages need it. */
  errorData,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ErrorData,
  /** @deprecated Only the `@actor/*` packages need it. */
  errorFrom,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ForeignRef,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Gateway,
  /** @deprecated Only the `@actor/*` packages need it. */
  type GatewayPort,
  /** @deprecated Only the `@actor/*` packages need it. */
  homeOf,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Inbound,
  /** @deprecated Only the `@actor/*` packages need it. */
  intercepted,
  /** @deprecated Only the `@actor/*` packages need it. */
  InterceptedRecipient,
  /** @deprecated Only the `@actor/*` packages need it. */
  isDeletion,
  /** @deprecated Only the `@actor/*` packages need it. */
  isOfReminder,
  /** @deprecated Only the `@actor/*` packages need it. */
  isRefusalName,
  /** @deprecated Only the `@actor/*` packages need it. */
  type KeptEvent,
  /** @deprecated Only the `@actor/*` packages need it. */
  type KeptState,
  /** @deprecated Only the `@actor/*` packages need it. */
  Method,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Pending,
  /** @deprecated Only the `@actor/*` packages need it. */
  readableSince,
  /** @deprecated Only the `@actor/*` packages need it. */
  receiptOf,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Recipient,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ReminderKeeper,
  /** @deprecated Only the `@actor/*` packages need it. */
  reminderKey,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ReminderPage,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ReminderRequest,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ReplySink,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Request,
  /** @deprecated Only the `@actor/*` packages need it. */
  shardOf,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Stage,
  /** @deprecated Only the `@actor/*` packages need it. */
  type StateKeeper,
  /** @deprecated Only the `@actor/*` packages need it. */
  steadyLogger,
  /** @deprecated Only the `@actor/*` packages need it. */
  type StreamSink,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Tenant,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Tenure,
  /** @deprecated Only the `@actor/*` packages need it. */
  validate,
  /** @deprecated Only the `@actor/*` packages need it. */
  versionAfter,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Watcher,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Withdrawal,
  /** @deprecated Only the `@actor/*` packages need it. */
  withoutGaps,
} from './internal/index.ts';
