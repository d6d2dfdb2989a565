// Lists, retries and deletes the pending outbox messages and the dead letters of a store, for the console. A queue
// holds messages of many entity types, so a payload is shown only if neither the sender's nor the receiver's type has
// an `inspect` option. Every change is safe to repeat.

import { ActorError, type Runtime } from '@actor/core';
import { type QueuedMessage, TaggedJson } from '@actor/core/plugin';
import { entityAddress } from '../../entity-engine/context/entity-address.ts';
import { dueMsForExtraAttempt } from '../../entity-engine/outbox/local-failures.ts';
import {
  type AnyDeliveryFailure,
  type DeadLetterContent,
  createRetryOfDeadLetter,
  deadLetterReceiver,
} from '../../entity-engine/outbox/message-codec.ts';
import { isNonEntityKey, parseEntityKey } from '../../entity-engine/persistence/entity-key.ts';
import type { SourceQueue } from '../../entity-engine/outbox/queue-source.ts';
import { hiddenMarker, toDisplayJson } from './display-json.ts';
import { entityTypesQuotedIn, hiddenTypeError, payloadMaxChars } from './inspect-filter.ts';
import { pageMaxBytes, readPageSize } from './page-size.ts';
import type {
  ConsoleEntity,
  ConsoleReply,
  ConsoleRequest,
  KindDescription,
  OutboxMessagePage,
  OutboxMessageRef,
  OutboxPageRequest,
  ShownOutboxMessage,
} from './questions.ts';

/** The dependencies of a console request that reads or changes the queue of one store. */
export interface OutboxRequestContext {
  readonly queue: SourceQueue;
  readonly runtime: Runtime;
  /** Tells a receiver that the queue has messages for it. */
  readonly notify: (receiver: string) => void;
  /**
   * Resolves with how much of an entity type's data the console may show, or with undefined if no node that
   * hosts the type replies.
   */
  readonly visibilityOf: (type: string) => Promise<KindDescription['shows'] | undefined>;
}

export type OutboxOperation =
  | 'pendingMessages'
  | 'retryMessage'
  | 'deadLetters'
  | 'retryDeadLetter'
  | 'deleteDeadLetter';

interface OutboxRoute<N extends OutboxOperation> {
  /** The request fields that must be strings, in addition to `store`. */
  readonly stringFields: readonly (keyof ConsoleRequest<N> & string)[];
  readonly answer: (outbox: OutboxRequestContext, question: ConsoleRequest<N>) => Promise<ConsoleReply<N>>;
}

export const outboxRoutes: { readonly [N in OutboxOperation]: OutboxRoute<N> } = {
  pendingMessages: { stringFields: ['kind', 'id'], answer: listPendingMessages },
  retryMessage: { stringFields: ['kind', 'id', 'messageId'], answer: retryMessage },
  deadLetters: { stringFields: [], answer: (outbox, page) => readPage(outbox, deadLetterReceiver, page) },
  retryDeadLetter: { stringFields: ['messageId'], answer: retryDeadLetter },
  deleteDeadLetter: { stringFields: ['messageId'], answer: deleteDeadLetter },
};

async function listPendingMessages(
  outbox: OutboxRequestContext,
  question: ConsoleRequest<'pendingMessages'>,
): Promise<OutboxMessagePage> {
  if ((await outbox.visibilityOf(question.kind)) === 'nothing') throw hiddenTypeError(question.kind);
  return readPage(outbox, receiverOf(question), question);
}

async function retryMessage(
  outbox: OutboxRequestContext,
  question: ConsoleRequest<'retryMessage'>,
): Promise<boolean> {
  const receiver = receiverOf(question);
  await requireCallableReceiver(outbox, receiver);
  const message = await findMessage(outbox, receiver, question);
  if (message === undefined) return false;
  const { sequence, id, attempts } = message;
  const dueMs = question.isExtra === true && message.dueMs > 0 ? dueMsForExtraAttempt(message.dueMs) : 0;
  await outbox.queue.update(receiver, [{ kind: 'postpone', sequence, id, attempts, dueMs }]);
  outbox.notify(receiver);
  return true;
}

async function retryDeadLetter(outbox: OutboxRequestContext, question: OutboxMessageRef): Promise<boolean> {
  const { queue, runtime, notify } = outbox;
  const letter = await findMessage(outbox, deadLetterReceiver, question);
  if (letter === undefined) return false;
  const { sequence, id } = letter;
  const message = createRetryOfDeadLetter(letter, runtime);
  const { receiver } = message;
  await requireCallableReceiver(outbox, receiver);
  await queue.update(deadLetterReceiver, [{ kind: 'replace', sequence, id, message }]);
  notify(receiver);
  return true;
}

async function deleteDeadLetter(outbox: OutboxRequestContext, question: OutboxMessageRef): Promise<boolean> {
  const letter = await findMessage(outbox, deadLetterReceiver, question);
  if (letter === undefined) return false;
  await outbox.queue.update(deadLetterReceiver, [
    { kind: 'delete', sequence: letter.sequence, id: letter.id },
  ]);
  return true;
}

async function readPage(
  { queue, visibilityOf }: OutboxRequestContext,
  receiver: string,
  { after, limit }: OutboxPageRequest,
): Promise<OutboxMessagePage> {
  if (after !== undefined && !(Number.isSafeInteger(after) && after >= 0))
    throw invalidFieldError('after', 'must be the "next" field of a page');
  const page = await queue.read(receiver, { after, limit: readPageSize(limit), maxBytes: pageMaxBytes });
  const last = page.at(-1)?.sequence;
  const rest = last === undefined ? [] : await queue.read(receiver, { after: last, limit: 1, maxBytes: 1 });
  const visibilityOnce = cacheVisibility(visibilityOf);
  const messages = await Promise.all(page.map((message) => toShownOutboxMessage(message, visibilityOnce)));
  return { messages, next: rest.length > 0 ? last : undefined };
}

/** Returns a function that looks up each entity type only once. */
export function cacheVisibility(visibilityOf: OutboxRequestContext['visibilityOf']): typeof visibilityOf {
  const known = new Map<string, ReturnType<typeof visibilityOf>>();
  return (type) => {
    const visibility = known.get(type) ?? visibilityOf(type);
    known.set(type, visibility);
    return visibility;
  };
}

export async function toShownOutboxMessage(
  { sequence, id, sender, sentMs, attempts, dueMs, ...stored }: QueuedMessage,
  visibilityOf: OutboxRequestContext['visibilityOf'],
): Promise<ShownOutboxMessage> {
  const content = decodeForDisplay(stored.content);
  const letter = stored.receiver === deadLetterReceiver ? content : undefined;
  const receiver = letter?.receiver ?? stored.receiver;
  const showsAll = async (types: readonly string[]): Promise<boolean> =>
    (await Promise.all(types.map(visibilityOf))).every((shows) => shows === 'all');
  const parties = [receiver, sender].flatMap((key) => (isNonEntityKey(key) ? [] : parseEntityKey(key).type));
  const isHidden = (await visibilityOf(parseEntityKey(receiver).type)) === 'nothing';
  const show = async (value: unknown, quotedTypes: readonly string[] = []): Promise<unknown> => {
    if (value === undefined) return undefined;
    return (await showsAll([...parties, ...quotedTypes]))
      ? toDisplayJson(value, payloadMaxChars)
      : hiddenMarker;
  };
  const showFailure = async (failure: AnyDeliveryFailure): Promise<ShownOutboxMessage['failure']> =>
    failure.reason === 'refused'
      ? {
          name: failure.name,
          details: await show(isEmptyObject(failure.details) ? undefined : failure.details),
        }
      : { name: failure.code, details: await show(failure.message, entityTypesQuotedIn(failure.message)) };
  return {
    messageId: `${sequence}.${id}`,
    sender,
    receiver,
    message:
      content === undefined || isHidden
        ? undefined
        : { name: content.name, payload: await show(content.payload) },
    sentMs,
    attempts,
    dueMs: dueMs > 0 ? dueMs : undefined,
    failure: letter?.failure && (await showFailure(letter.failure)),
  };
}

const isEmptyObject = (value: unknown): boolean => Object.keys(value ?? {}).length === 0;

type StoredContent = Pick<DeadLetterContent, 'name'> & Partial<DeadLetterContent>;

/** Decodes a message, with its actor refs as plain addresses. Returns undefined if the content is not a message. */
function decodeForDisplay(content: Uint8Array): StoredContent | undefined {
  const decoders = [
    () => new TaggedJson((address) => address as never).decode(content),
    // A message with an invalid type tag becomes a dead letter, which must still show its receiver and its failure.
    (): unknown => JSON.parse(Buffer.from(content).toString()),
  ];
  for (const decode of decoders) {
    try {
      const message = decode() as StoredContent;
      if (typeof message.name === 'string') return message;
    } catch {
      // Try the next decoder.
    }
  }
  return undefined;
}

async function findMessage(
  { queue }: OutboxRequestContext,
  receiver: string,
  { messageId }: OutboxMessageRef,
): Promise<QueuedMessage | undefined> {
  const [, sequence, id] = /^([1-9]\d{0,14})\.([\w-]+)$/.exec(messageId) ?? [];
  if (id === undefined) throw invalidFieldError('messageId', 'must be the id of a listed message');
  const [message] = await queue.read(receiver, { after: Number(sequence) - 1, limit: 1, maxBytes: 1 });
  return message?.id === id ? message : undefined;
}

/** Returns an entity's name in a queue. It rejects the names of the queue's internal lists. */
function receiverOf({ kind, id }: ConsoleEntity): string {
  if (isNonEntityKey(kind) || kind.includes('/')) throw invalidFieldError('kind', 'must be an entity type');
  return entityAddress({ type: kind, id }).slice('entity://'.length);
}

/**
 * Checks that the console may send messages to the receiver. Retrying a message runs a handler, just as a
 * call does.
 */
async function requireCallableReceiver(
  { visibilityOf }: OutboxRequestContext,
  receiver: string,
): Promise<void> {
  const { type } = parseEntityKey(receiver);
  const shows = await visibilityOf(type);
  if (shows === 'nothing') throw hiddenTypeError(type);
  if (shows !== undefined) return;
  const why = `The message was not retried, because no node that hosts the entity type "${type}" is responding.`;
  throw new ActorError('ACTOR_NO_ROUTE', why, { outcome: 'none' });
}

export const invalidFieldError = (path: string, problem: string): ActorError =>
  new ActorError('ACTOR_CONFIG_INVALID', `${path}: ${problem}.`, { details: { path } });
