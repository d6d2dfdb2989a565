// Creates the objects that `ctx.outbox` and `ctx.collection` return. They validate their arguments, and pass the
// changes to the cluster, which stores them with the entity's next write.

import { shown } from '../argument-checks.ts';
import type { ContextOwner } from '../cell/context-owner.ts';
import { collectionRangeOptions, outboxOptions, outboxStartOptions } from '../contract/call-options.ts';
import { interceptedError, invalidPayloadError } from '../contract/caller-errors.ts';
import {
  collection,
  type Collection,
  type CollectionItems,
  type CollectionReader,
} from '../contract/collection.ts';
import { Envelope, type Headers } from '../contract/envelope.ts';
import type { Method } from '../contract/method.ts';
import type { OutboxStartOptions } from '../contract/outbox.ts';
import { ask, protocol as defineProtocol, type Protocol } from '../contract/protocol.ts';
import { queuedCancelName, startContent } from '../contract/queued-run-request.ts';
import type { Recipient } from '../contract/recipient.ts';
import { canRefuse } from '../contract/refusal.ts';
import { conform } from '../contract/standard-schema.ts';
import { formatStoredName, messageVersionOf, storedNameOf } from '../contract/stored-name.ts';
import { withoutDrafts } from '../draft/plain-copy.ts';
import { type ActorError, configError } from '../errors.ts';
import type { ChangeStager } from '../kernel/tenure.ts';
import { upgradeHint } from '../options/upgrade-steps.ts';
import { InterceptedRecipient } from '../ref/intercepted-recipient.ts';

/** The context through which changes are staged. */
export interface StagingContext {
  readonly cell: ContextOwner & { readonly stager: ChangeStager };
  readonly headers: Headers | undefined;
  /** Returns the entity's stager. It throws once the handler has ended. */
  readonly stagerForChange: () => ChangeStager;
}

type SendOptions = OutboxStartOptions<string, string>;
type OutboxSendFunction = (payload?: unknown, options?: SendOptions) => void;

/** The method that send interceptors see for a cancellation. */
const cancelMethod = defineProtocol('workflow', { 'workflow-cancel': ask() }).methods.get(
  'workflow-cancel',
) as Method;

export function createOutbox(context: StagingContext, protocol: Protocol, id: string): object {
  const sender =
    (method: Method): OutboxSendFunction =>
    (given, options) => {
      const stager = context.stagerForChange();
      const payload = withoutDrafts(given);
      const address = `entity://${protocol.name}/${id}`;
      const isStart = method.kind === 'ask';
      const read: SendOptions = (isStart ? outboxStartOptions : outboxOptions).read(options);
      const { onFailure, onEnd, subject, label } = read;
      const own = context.cell.protocol;
      if (onFailure !== undefined) requireOwnTell(own, 'onFailure', onFailure);
      else if (!isStart && canRefuse(protocol, method.name)) throw onFailureMissingError(protocol, method);
      if (onEnd !== undefined) requireOwnTell(own, 'onEnd', onEnd);
      const start = isStart
        ? startContent({ subject, label, onEnd: onEnd && storedNameOf(own, onEnd) })
        : undefined;
      const why = method.payload && conform(method.payload, payload).why;
      if (why !== undefined) throw invalidPayloadError(address, method, why);
      const headers = interceptedHeaders(context, address, method, payload);
      const version = messageVersionOf(protocol, method.name);
      const content = {
        name: start?.name ?? formatStoredName({ name: method.name, version }),
        startOptions: start?.startOptions,
        subject: isStart ? undefined : subject,
        payload,
        headers,
        onFailure: onFailure && formatStoredName({ name: onFailure, failedName: method.name, version }),
      };
      if (read.ignoreBacklog === true) stager.sendBeyondLimit(protocol.name, id, content, protocol);
      else stager.send(protocol.name, id, content, protocol);
    };
  const tell: Record<string, OutboxSendFunction> = {};
  for (const method of protocol.methods.values())
    if (method.kind === 'tell') tell[method.name] = sender(method);
  const run = protocol.methods.get('run');
  if (run?.kind !== 'ask') return { tell };
  const cancel = (why?: string): void => {
    const stager = context.stagerForChange();
    const address = `entity://${protocol.name}/${id}`;
    if (why !== undefined && typeof why !== 'string')
      throw invalidPayloadError(address, cancelMethod, 'the reason must be a string');
    const payload = { why };
    const headers = interceptedHeaders(context, address, cancelMethod, payload);
    stager.send(protocol.name, id, { name: queuedCancelName, payload, headers });
  };
  return { tell, start: sender(run), cancel };
}

export function createCollectionItems<T>(
  { cell, stagerForChange }: StagingContext,
  declared: Collection<T>,
): CollectionItems<T> {
  const { get, range } = createCollectionReader(() => cell.stager, declared);
  const inTurn = async <R>(read: Promise<R>): Promise<R> => {
    cell.tenure?.backlog.trackStoreCall(read);
    const value = await read;
    await cell.kernel.dispatcher.untilResumed();
    return value;
  };
  return {
    get: (key) => inTurn(get(key)),
    range: (options) => inTurn(range(options)),
    append: (value) => stagerForChange().appendItem(declared, withoutDrafts(value)),
    put: (key, value) => stagerForChange().putItem(declared, key, withoutDrafts(value)),
    delete: (key) => stagerForChange().deleteItem(declared, key),
  };
}

export function createCollectionReader<T>(
  items: () => Pick<ChangeStager, 'getItem' | 'readItems'>,
  declared: Collection<T>,
): { readonly [Method in keyof CollectionReader<T>]: CollectionReader<T>[Method] } {
  // This call throws if the argument is not a collection.
  collection(declared?.name);
  return {
    get: async (key) => (await items().getItem(declared, key)) as T | undefined,
    range: async (range) => (await items().readItems(declared, collectionRangeOptions.read(range))) as never,
  };
}

function requireOwnTell(own: Protocol, path: string, value: string): void {
  if (own.methods.get(value)?.kind !== 'tell') {
    const why = `${path} must name a tell of the sender's protocol "${own.name}", not ${shown(value)}.`;
    throw configError(why, { path, value });
  }
  if (!canRefuse(own, value)) return;
  const why = `${path} can't name "${value}", because that tell declares refusals, and nothing would receive them: ${upgradeHint('failures')}.`;
  throw configError(why, { path, value });
}

function onFailureMissingError(protocol: Protocol, { name }: Method): ActorError {
  const why = `${protocol.name}.${name} declares refusals, so it needs onFailure. Name the sender's tell that handles a refused message: ${upgradeHint('failures')}.`;
  return configError(why, { path: 'onFailure' });
}

/** Passes a message through the system's send interceptors, and returns the headers that they give it, such as the trace context. */
function interceptedHeaders(
  { cell: { kernel, self }, headers }: StagingContext,
  address: string,
  method: Method,
  payload: unknown,
): Headers | undefined {
  if (!kernel.interceptsSends) return headers;
  let passed: Envelope | undefined;
  const chain = new InterceptedRecipient({ address } as Recipient, kernel.interceptors, kernel);
  chain.pass(new Envelope(method, payload, self, undefined, headers), (envelope) => {
    passed = envelope;
    return 'accepted';
  });
  if (passed !== undefined) return passed.headers;
  // An interceptor has rejected the message, which was counted as a dead letter. Count it as sent too,
  // because `system.stats()` expects every dead letter to have been sent.
  kernel.sentMessageCount += 1;
  throw interceptedError(address, method);
}
