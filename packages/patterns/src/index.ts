// The public API of @actor/patterns. Anything that is not exported here is internal.
export type { BulkProgress, WaveCheck } from './bulk-plan.ts';
export {
  type AsksAccepting,
  type BulkCalls,
  type BulkInput,
  type BulkMessages,
  callEveryMatch,
  type CallEveryMatchOptions,
} from './call-every-match.ts';
export { debounce, type DebounceOptions } from './debounce.ts';
export { fairQueue, type FairQueueOptions } from './fair-queue.ts';
export {
  type DurableFeed,
  feed,
  type FeedItem,
  type FeedMessages,
  type FeedOptions,
  type Feeds,
} from './feed.ts';
export type { HostOptions } from './hosting.ts';
export { type ManyEntities, manyEntities } from './many-entities.ts';
export { mutex } from './mutex.ts';
export { oneAtATime, type OneAtATimeOptions } from './one-at-a-time.ts';
export type { Owner } from './owner.ts';
export type { RunQueueStatus, WaitingInput } from './queue-protocol.ts';
export type {
  AddOptions,
  ListInputsOptions,
  RunAddOptions,
  RunQueue,
  RunQueueHandle,
  RunQueueOptions,
} from './run-queue.ts';
export type { HoldOptions, Semaphore, SemaphoreHandle, SemaphoreOptions } from './semaphore.ts';
export type { SemaphoreStatus } from './slots.ts';
export type { Versioned } from './stored-value.ts';
export { type Correction, type GroupMessages, type Total, total, type TotalOptions } from './total.ts';
