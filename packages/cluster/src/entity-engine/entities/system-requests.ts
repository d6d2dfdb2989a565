// Handles system requests such as `$remind` and `$query`. They are addressed to an entity, but its host
// answers them without activating it.

import { ActorError, type Headers, isActorError } from '@actor/core';
import {
  Envelope,
  type FailedReminderRequest,
  mayOnlyReadError,
  type ReminderRequest,
  noIndexError,
} from '@actor/core/internal';
import { pause, storageError } from '@actor/core/plugin';
import type { SetReminderAttempt } from '../reminders/reminder-factory.ts';
import type { PageRequest, Reminders } from '../reminders/reminders.ts';
import type { EntityLocation } from '../shards/shard.ts';
import type { Activation } from './activation.ts';
import { rejectIfDeleteForbidden } from './deletions.ts';
import { entityAddress } from '../context/entity-address.ts';
import type { TypeContext } from '../context/type-context.ts';

/** Returns true if the handler takes responsibility for the message, and false if the message must go on to the entity. */
export type RequestHandler = (entity: EntityLocation, envelope: Envelope) => boolean;

export interface SystemRequestsOptions extends TypeContext {
  /** The reminders of the entity type. Undefined if the type has no store. */
  readonly reminders: Reminders | undefined;
  readonly findActivation: (entity: EntityLocation) => Activation | undefined;
  /** Resolves with the encoded reply to an encoded query. */
  readonly answerQuery: (request: string) => Promise<string>;
}

type ReminderCall = (
  reminders: Reminders,
  entity: EntityLocation,
  payload: unknown,
  headers: Headers | undefined,
) => Promise<unknown>;

/** The delay before a request is routed again after its shard has changed owner. */
const resendDelayMs = 50;

/** Returns the handlers of one entity type, by method name. */
export function createSystemRequestHandlers(
  options: SystemRequestsOptions,
): ReadonlyMap<string, RequestHandler> {
  const handler = (call: ReminderCall): RequestHandler => reminderHandler(options, call);
  const remind = handler((reminders, entity, request, headers) =>
    reminders.set(entity, request as ReminderRequest & SetReminderAttempt, headers),
  );
  const change =
    (next: RequestHandler): RequestHandler =>
    (entity, envelope) =>
      rejectIfReadOnly(options, entity.id, envelope) || next(entity, envelope);
  return new Map<string, RequestHandler>([
    [
      '$remind',
      change((entity, envelope) => remind(entity, withIdempotencyToken(envelope, options.reminders))),
    ],
    ['$forget', change(handler((reminders, entity, name) => reminders.forget(entity, name as string)))],
    ['$erase', change(eraseHandler(options))],
    [
      '$resolveReminder',
      change(
        handler((reminders, entity, request) => reminders.resolve(entity, request as FailedReminderRequest)),
      ),
    ],
    ['$reminders', handler((reminders, entity) => reminders.list(entity))],
    ['$expiresAt', handler(async (reminders, entity) => (await reminders.expiresAt(entity)) ?? null)],
    ['$allReminders', handler((reminders, { shard }, page) => reminders.page(shard, page as PageRequest))],
    ['$query', (_, envelope) => handleQuery(options, envelope)],
    ['$delete', change(({ id }, envelope) => handleForbiddenDelete(options, id, envelope))],
  ]);
}

function eraseHandler(options: SystemRequestsOptions): RequestHandler {
  const { findActivation, localSystem } = options;
  const eraseReminders = reminderHandler(options, async (reminders, entity, subject) => {
    await reminders.erase(entity, subject as string);
    return findActivation(entity) !== undefined;
  });
  return (entity, envelope) => {
    const activation = findActivation(entity);
    activation?.mail?.inbox?.discardPage();
    if (options.reminders !== undefined || envelope.reply?.kind !== 'ask')
      return eraseReminders(entity, envelope);
    localSystem.handled();
    envelope.reply.resolve(activation !== undefined);
    return true;
  };
}

function rejectIfReadOnly(
  { type, localSystem }: SystemRequestsOptions,
  id: string,
  { method, reply }: Envelope,
): boolean {
  if (reply?.readOnlyFor === undefined) return false;
  localSystem.handled();
  reply.reject(mayOnlyReadError(entityAddress({ type, id }), method.name, reply.readOnlyFor));
  return true;
}

function reminderHandler(options: SystemRequestsOptions, call: ReminderCall): RequestHandler {
  const { reminders, localSystem, resend, runtime } = options;
  return (entity, envelope) => {
    const { payload, reply, headers } = envelope;
    if (reply?.kind !== 'ask') return false;
    if (reminders === undefined) {
      localSystem.handled();
      const why = `store: reminders need a store, and this entity type has none. Define it with durable().`;
      reply.reject(
        options.config.store === undefined
          ? new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'store' } })
          : noIndexError(),
      );
      return true;
    }
    // A write may outlast the caller's timeout, whose outcome is then unknown.
    if (['$remind', '$forget', '$erase', '$resolveReminder'].includes(envelope.method.name))
      reply.stage = 'started';
    call(reminders, entity, payload, headers).then(
      (value) => {
        localSystem.handled();
        reply.resolve(value);
      },
      async (error: unknown) => {
        // ACTOR_LEASE_LOST means that the shard is moving, so the request is routed again to reach the next
        // owner.
        const isMoving = isActorError(error, 'ACTOR_LEASE_LOST');
        if (isMoving) await pause(runtime, resendDelayMs);
        if (isMoving && !reply.closed) {
          resend(entity.id, envelope);
          return;
        }
        localSystem.handled();
        reply.reject(storageError(error, 'storing a reminder'));
      },
    );
    return true;
  };
}

/**
 * Adds a unique token and the current time to a `$remind` request that lacks them. If the request is routed
 * again, it then sets the same reminder instead of a second one.
 */
function withIdempotencyToken(envelope: Envelope, reminders: Reminders | undefined): Envelope {
  if (reminders === undefined) return envelope;
  const { method, payload, sender, reply, headers } = envelope;
  const request = { ...reminders.factory.createSetAttempt(), ...(payload as ReminderRequest) };
  return new Envelope(method, request, sender, reply, headers);
}

function handleQuery(
  { answerQuery, localSystem }: SystemRequestsOptions,
  { payload, reply }: Envelope,
): boolean {
  if (reply?.kind !== 'ask') return false;
  localSystem.handled();
  answerQuery(payload as string).then(
    (encoded) => reply.resolve(encoded),
    (error: unknown) => reply.reject(storageError(error, 'reading a query', 'ACTOR_PAYLOAD_INVALID')),
  );
  return true;
}

function handleForbiddenDelete(options: SystemRequestsOptions, id: string, envelope: Envelope): boolean {
  const isRefused = rejectIfDeleteForbidden(id, envelope, options.config.refuseDelete);
  if (isRefused) options.localSystem.handled();
  return isRefused;
}
