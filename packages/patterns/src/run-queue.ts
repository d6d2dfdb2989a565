// What `oneAtATime` and `debounce` share: an entity for each key stores inputs, and starts one run at a time.

import { Buffer } from 'node:buffer';
import type { ClusterManager, EntityFinder } from '@actor/cluster';
import {
  ActorError,
  ask,
  type AskSpec,
  type DurableContext,
  type Entity,
  live,
  type LiveView,
  type Messages,
  type OutboxOptions,
  type Protocol,
  protocol,
  reliable,
  type ReliableOptions,
  type RunEnded,
  tell,
  type TellsAccepting,
  type TellSpec,
  type Undelivered,
  view,
  type ViewSpec,
} from '@actor/core';
import { optionRules as rules, type OptionRows, shown, toTaggedJson } from '@actor/core/plugin';
import type { InputOf, WorkflowMessages } from '@actor/workflow';
import { type HostOptions, randomIdOn, workflowRule } from './hosting.ts';
import { checkingSchema, issueOf, type StoredValue, type Versioned, versionRows } from './stored-value.ts';

/** The options that {@link oneAtATime} and {@link debounce} share. */
export interface RunQueueOptions<M extends WorkflowMessages = WorkflowMessages> extends Versioned<
  NoInfer<InputOf<M>>
> {
  /** The protocol of the workflow that runs each input. */
  readonly workflow: Protocol<M>;
  /** Returns the key of an input, with 1 to 256 characters. It gets the input before the workflow's schema does. */
  readonly by: (input: InputOf<M>) => string;
  /**
   * Returns the label of an input's run, such as its tenant.
   * @defaultValue the key
   */
  readonly label?: ((input: InputOf<M>) => string) | undefined;
}

/** The state of one key's queue. */
export interface RunQueueStatus {
  /** The number of inputs that wait behind the current run. */
  readonly waiting: number;
  /** The id of the current run, if there is one. */
  readonly runId?: string | undefined;
  /** The reason why that run could not start. */
  readonly startError?: string | undefined;
}

/** The queues of all keys. `find({ orderBy: 'waiting', descending: true })` lists the longest first. */
export interface RunQueueHandle<I> extends Pick<EntityFinder<{ waiting: number }>, 'find' | 'count'> {
  /**
   * Stores an input, and resolves with the id of the run that it gets. The call is retried through crashes, and takes
   * effect once. Pass an idempotency `key` if you may repeat it.
   * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID for an invalid or oversized input, or the refusal `full`.
   */
  add(input: I, options?: ReliableOptions): Promise<string>;
  /** Cancels the run with an id that `add` has returned, or discards its input if the run has not started. */
  cancel(runId: string, options?: ReliableOptions): Promise<void>;
  /** Discards all waiting inputs of a key. The current run continues. */
  clear(key: string, options?: ReliableOptions): Promise<void>;
  /** Returns the state of a key's queue, to read or watch. */
  status(key: string): LiveView<RunQueueStatus>;
}

/** Runs a workflow with inputs of the type `I`. It is also the protocol of its entities, whose ids are the keys. */
export interface RunQueue<I> extends Protocol<{
  status: ViewSpec<void, RunQueueStatus, { full: void }, false>;
}> {
  /** Hosts the queues on this node. Host the workflow too. */
  host(cluster: ClusterManager, options?: HostOptions): RunQueueHandle<I>;
  /** Returns the queues for a node that doesn't host them. */
  connect(cluster: ClusterManager): RunQueueHandle<I>;
  /**
   * Adds an input as part of a handler's transaction, through the outbox. If the queue is full, the entity gets its
   * `onFailure` message, or else the input becomes a dead letter.
   */
  add<M extends Messages>(
    ctx: Pick<DurableContext<M, unknown, unknown>, 'outbox' | 'self'>,
    input: I,
    options?: OutboxOptions<TellsAccepting<M, Undelivered<I, { full: void }>>>,
  ): void;
}

export type QueueMessages = {
  add: AskSpec<unknown, string, { full: void }>;
  submit: TellSpec<unknown, { full: void }>;
  cancel: AskSpec<string, void>;
  clear: AskSpec<void, void>;
  wake: TellSpec<void>;
  ended: TellSpec<RunEnded>;
  notStarted: TellSpec<Undelivered<unknown>>;
  status: ViewSpec<void, RunQueueStatus, { full: void }, false>;
};

/** An input with the run that it gets. */
export interface Job extends StoredValue {
  readonly runId: string;
  readonly subject: string | undefined;
}

export interface QueueState {
  waiting: number;
  current?: { job: Job; startError?: string | undefined; isCancelled?: boolean } | undefined;
}

/** `randomId` makes run ids unique, also after the entity was deleted and has started to count again. */
export type QueueArgs = { randomId(): string };
export type QueueContext<S extends QueueState = QueueState> = DurableContext<QueueMessages, S, QueueArgs>;

/** The workflow package's limits of an input and a label. Checking them early keeps a start from failing. */
const [inputMaxBytes, labelMaxChars] = [100_000, 256];

export const runQueueRows: OptionRows<RunQueueOptions, 'label' | 'migrate'> = {
  workflow: { rule: workflowRule, required: true },
  by: { rule: rules.callable, required: true },
  label: { rule: rules.callable },
  ...versionRows,
};

export function queueProtocol(name: string, options: RunQueueOptions): Protocol<QueueMessages> {
  const { version, migrate } = options;
  const input = checkingSchema((value) => findInputIssue(value, options));
  return protocol<QueueMessages>(name, {
    add: ask(input),
    submit: tell(input, { version, migrate }),
    cancel: ask<string>(),
    clear: ask(),
    wake: tell(),
    ended: tell<RunEnded>(),
    notStarted: tell<Undelivered<unknown>>(),
    status: view<void, RunQueueStatus, { full: void }>(),
  });
}

function findInputIssue(input: unknown, { workflow, by, label = by }: RunQueueOptions): string | undefined {
  const issue = issueOf(workflow.messages.run.payload, input);
  if (issue !== undefined) return issue;
  for (const [option, value] of Object.entries<unknown>({ by: by(input), label: label(input) }))
    if (typeof value !== 'string' || value === '' || value.length > labelMaxChars)
      return `${option}() must return a string of 1 to ${labelMaxChars} characters, not ${shown(value)}`;
  const bytes = Buffer.byteLength(toTaggedJson(input ?? null));
  return bytes > inputMaxBytes ? `it has ${bytes} bytes, but the limit is ${inputMaxBytes}` : undefined;
}

export const statusOf = ({ waiting, current }: Readonly<QueueState>): RunQueueStatus => ({
  waiting,
  runId: current?.job.runId,
  startError: current?.startError,
});

export function createRunQueue<S extends QueueState>(
  entity: Entity<QueueMessages, S, QueueArgs>,
  options: RunQueueOptions,
): RunQueue<unknown> {
  const Queue = entity.protocol;
  const keyOf = (input: unknown): string => {
    const why = findInputIssue(input, options);
    if (why === undefined) return options.by(input);
    const text = `The input for "${Queue.name}" is invalid: ${why}`;
    throw new ActorError('ACTOR_PAYLOAD_INVALID', text, { details: { why }, outcome: 'none' });
  };
  const connect = (cluster: ClusterManager): RunQueueHandle<unknown> => {
    const queues = cluster.entities<typeof Queue, { waiting: number }>(Queue);
    const asksOf = (key: string) => reliable(queues.get(key)).ask;
    return {
      add: async (input, call) => asksOf(keyOf(input)).add(input, call),
      cancel: async (runId, call) => asksOf(runId.replace(/\/[^/]*$/, '')).cancel(runId, call),
      clear: async (key, call) => asksOf(key).clear(undefined, call),
      status: (key) => live(queues.get(key)).status(),
      find: (query, call) => queues.find(query, call),
      count: (query, call) => queues.count(query, call),
    };
  };
  return {
    ...Queue,
    connect,
    add: (ctx, input, send) => ctx.outbox(Queue, keyOf(input)).tell.submit(input, send as never),
    host(cluster, hosting) {
      cluster.entities(entity, {
        ...hosting,
        args: () => ({ randomId: () => randomIdOn(cluster) }),
        index: { fields: ({ waiting }) => ({ waiting }), lists: [['waiting']] },
        // The console shows an input with its run, where the workflow's `inspect` option can hide it.
        inspect: statusOf,
        refuseDelete: () =>
          'the next run would not wait for the current one. Call clear() and cancel() instead.',
      });
      return connect(cluster);
    },
  };
}
