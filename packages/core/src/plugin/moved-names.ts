// Re-exports the names of `@actor/core/internal` that programs may still import from `@actor/core/plugin`. Don't add
// new names here. `../moved-names.ts` explains why each name has its own tag.

export {
  /** @deprecated Only the `@actor/*` packages need it. */
  type Addressee,
  /** @deprecated Only the `@actor/*` packages need it. */
  afterReactions,
  /** @deprecated Only the `@actor/*` packages need it. */
  type AnsweredRequest,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Answers,
  /** @deprecated Only the `@actor/*` packages need it. */
  applyPatch,
  /** @deprecated Only the `@actor/*` packages need it. */
  Asking,
  /** @deprecated Only the `@actor/*` packages need it. */
  type AskingLine,
  /** @deprecated Only the `@actor/*` packages need it. */
  type AskingOptions,
  /** @deprecated Only the `@actor/*` packages need it. */
  askOptions,
  /** @deprecated Only the `@actor/*` packages need it. */
  authenticated,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Bridge,
  /** @deprecated Only the `@actor/*` packages need it. */
  type BridgePort,
  /** @deprecated Only the `@actor/*` packages need it. */
  canonicalAddressOf,
  /** @deprecated Only the `@actor/*` packages need it. */
  catchUnhandledRejections,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Cause,
  /** @deprecated Only the `@actor/*` packages need it. */
  causesMax,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ChangeStager,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ClientTarget,
  /** @deprecated Only the `@actor/*` packages need it. */
  type CommittedState,
  /** @deprecated Only the `@actor/*` packages need it. */
  createLiveView,
  /** @deprecated Only the `@actor/*` packages need it. */
  credentialsOf,
  /** @deprecated Only the `@actor/*` packages need it. */
  Deadlines,
  /** @deprecated Only the `@actor/*` packages need it. */
  type DeadlockProbe,
  /** @deprecated Only the `@actor/*` packages need it. */
  type DeadlockProbePort,
  /** @deprecated Only the `@actor/*` packages need it. */
  declaredNameOf,
  /** @deprecated Only the `@actor/*` packages need it. */
  describeIssues,
  /** @deprecated Only the `@actor/*` packages need it. */
  diff,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Discard,
  /** @deprecated Only the `@actor/*` packages need it. */
  type EntityMessages,
  /** @deprecated Only the `@actor/*` packages need it. */
  EntityProtocol,
  /** @deprecated Only the `@actor/*` packages need it. */
  Envelope,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ErrorData,
  /** @deprecated Only the `@actor/*` packages need it. */
  errorData,
  /** @deprecated Only the `@actor/*` packages need it. */
  errorFrom,
  /** @deprecated Only the `@actor/*` packages need it. */
  Exchange,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ExchangeOptions,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ForeignRef,
  /** @deprecated Only the `@actor/*` packages need it. */
  fromBase64,
  /** @deprecated Only the `@actor/*` packages need it. */
  fromWire,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Gateway,
  /** @deprecated Only the `@actor/*` packages need it. */
  type GatewayPort,
  /** @deprecated Only the `@actor/*` packages need it. */
  type GracePeriod,
  /** @deprecated Only the `@actor/*` packages need it. */
  type hasLostLease,
  /** @deprecated Only the `@actor/*` packages need it. */
  hasPrivateData,
  /** @deprecated Only the `@actor/*` packages need it. */
  hasToJson,
  /** @deprecated Only the `@actor/*` packages need it. */
  hidesContent,
  /** @deprecated Only the `@actor/*` packages need it. */
  holdsLease,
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
  isOfQueuedMessage,
  /** @deprecated Only the `@actor/*` packages need it. */
  isOfReminder,
  /** @deprecated Only the `@actor/*` packages need it. */
  isOwnOrigin,
  /** @deprecated Only the `@actor/*` packages need it. */
  isPresenceJoin,
  /** @deprecated Only the `@actor/*` packages need it. */
  isRefusalName,
  /** @deprecated Only the `@actor/*` packages need it. */
  isSubclass,
  /** @deprecated Only the `@actor/*` packages need it. */
  jsonSchemaOf,
  /** @deprecated Only the `@actor/*` packages need it. */
  type KeepOptions,
  /** @deprecated Only the `@actor/*` packages need it. */
  type KeptEvent,
  /** @deprecated Only the `@actor/*` packages need it. */
  type KeptState,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Line,
  /** @deprecated Only the `@actor/*` packages need it. */
  markStoreOutage,
  /** @deprecated Only the `@actor/*` packages need it. */
  mayFareBetter,
  /** @deprecated Only the `@actor/*` packages need it. */
  mayHaveQueuedMessage,
  /** @deprecated Only the `@actor/*` packages need it. */
  Method,
  /** @deprecated Only the `@actor/*` packages need it. */
  mustNotParseAgain,
  /** @deprecated Only the `@actor/*` packages need it. */
  newMessageId,
  /** @deprecated Only the `@actor/*` packages need it. */
  Nobody,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ObjectKind,
  /** @deprecated Only the `@actor/*` packages need it. */
  objectKind,
  /** @deprecated Only the `@actor/*` packages need it. */
  type OpenRequest,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Patch,
  /** @deprecated Only the `@actor/*` packages need it. */
  type PatchOperation,
  /** @deprecated Only the `@actor/*` packages need it. */
  type PatchPath,
  /** @deprecated Only the `@actor/*` packages need it. */
  PatchSource,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Pending,
  /** @deprecated Only the `@actor/*` packages need it. */
  pendingViewState,
  /** @deprecated Only the `@actor/*` packages need it. */
  preparedView,
  /** @deprecated Only the `@actor/*` packages need it. */
  type PrepareView,
  /** @deprecated Only the `@actor/*` packages need it. */
  queuedReceipt,
  /** @deprecated Only the `@actor/*` packages need it. */
  readableSince,
  /** @deprecated Only the `@actor/*` packages need it. */
  receiptOf,
  /** @deprecated Only the `@actor/*` packages need it. */
  receiverProtocolOf,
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
  type RequestHead,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Resolver,
  /** @deprecated Only the `@actor/*` packages need it. */
  runAsUndo,
  /** @deprecated Only the `@actor/*` packages need it. */
  saveBackupFile,
  /** @deprecated Only the `@actor/*` packages need it. */
  sendEnvelope,
  /** @deprecated Only the `@actor/*` packages need it. */
  ServedAsk,
  /** @deprecated Only the `@actor/*` packages need it. */
  ServedRequest,
  /** @deprecated Only the `@actor/*` packages need it. */
  ServedStream,
  /** @deprecated Only the `@actor/*` packages need it. */
  Serving,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ServingLine,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ServingOptions,
  /** @deprecated Only the `@actor/*` packages need it. */
  shardOf,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Stage,
  /** @deprecated Only the `@actor/*` packages need it. */
  type StateKeeper,
  /** @deprecated Only the `@actor/*` packages need it. */
  steadyLogger,
  /** @deprecated Only the `@actor/*` packages need it. */
  storeDetails,
  /** @deprecated Only the `@actor/*` packages need it. */
  type StreamSink,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Tag,
  /** @deprecated Only the `@actor/*` packages need it. */
  type TakenMessage,
  /** @deprecated Only the `@actor/*` packages need it. */
  takeOverQueuedMessage,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Tenant,
  /** @deprecated Only the `@actor/*` packages need it. */
  type TenantView,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Tenure,
  /** @deprecated Only the `@actor/*` packages need it. */
  toBase64,
  /** @deprecated Only the `@actor/*` packages need it. */
  toTaggedJson,
  /** @deprecated Only the `@actor/*` packages need it. */
  toWire,
  /** @deprecated Only the `@actor/*` packages need it. */
  typeTag,
  /** @deprecated Only the `@actor/*` packages need it. */
  usesToJson,
  /** @deprecated Only the `@actor/*` packages need it. */
  validate,
  /** @deprecated Only the `@actor/*` packages need it. */
  versionAfter,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ViewCall,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ViewObserver,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ViewPosition,
  /** @deprecated Only the `@actor/*` packages need it. */
  ViewReader,
  /** @deprecated Only the `@actor/*` packages need it. */
  type ViewSource,
  /** @deprecated Only the `@actor/*` packages need it. */
  Watched,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Watcher,
  /** @deprecated Only the `@actor/*` packages need it. */
  Watching,
  /** @deprecated Only the `@actor/*` packages need it. */
  type WatchingLine,
  /** @deprecated Only the `@actor/*` packages need it. */
  withCopiedBytes,
  /** @deprecated Only the `@actor/*` packages need it. */
  withDelivery,
  /** @deprecated Only the `@actor/*` packages need it. */
  type Withdrawal,
  /** @deprecated Only the `@actor/*` packages need it. */
  withoutGaps,
  /** @deprecated Only the `@actor/*` packages need it. */
  withoutHeaders,
  /** @deprecated Only the `@actor/*` packages need it. */
  withParsedHeader,
  /** @deprecated Only the `@actor/*` packages need it. */
  withParsedPayload,
  /** @deprecated Only the `@actor/*` packages need it. */
  withSnapshot,
  /** @deprecated Only the `@actor/*` packages need it. */
  type WorkMeter,
} from '../internal/index.ts';
