// The requests and replies on the `outbox` channel. The content of a message stays the bytes that its store holds.

import type { NewMessage, QueuedMessage, QueueReadOptions, QueueUpdate } from '@actor/core/plugin';
import { type RpcProtocol, rpcProtocol } from '../../clustering/remoting/node-rpc.ts';
import * as schema from '../../codec/schema.ts';
import type { QueueSearch } from './queue-search.ts';

export type Notification = readonly [receiver: string, source: string];

export interface SearchCall {
  readonly search: QueueSearch;
  /** The queues that the calling node searches itself. */
  readonly exceptSources: readonly string[];
}

export interface QueueCall {
  readonly source: string;
  readonly receiver: string;
  readonly read?: QueueReadOptions;
  readonly update?: readonly QueueUpdate[];
}

export type OutboxRequest = { readonly notify: readonly Notification[] } | QueueCall | SearchCall;

export interface OutboxReply {
  /** The messages of a read, or the sources that a search has found. An update has no result. */
  readonly result?: readonly (QueuedMessage | string)[] | undefined;
  readonly error?: string;
}

export const notificationsPerFrameMax = 100;

const { bytes, byField, byTag, list, number, object, oneOf, optional, string, tuple } = schema;
const strings = list(string);
const messageRef = { sequence: number, id: string };
const newMessage = { id: string, receiver: string, sender: string, sentMs: number, content: bytes };
const retry = { attempts: number, dueMs: number };
const queuedMessage = object<QueuedMessage>({ ...newMessage, ...messageRef, ...retry });

const read = object<QueueReadOptions>({
  limit: number,
  maxBytes: number,
  after: optional(number),
  exceptSenders: optional(strings),
  exceptSequences: optional(list(number)),
});

type Update<Kind> = Extract<QueueUpdate, { kind: Kind }>;

const update = byTag<QueueUpdate>('kind', {
  delete: object<Update<'delete'>>({ ...messageRef, kind: oneOf('delete') }),
  replace: object<Update<'replace'>>({
    ...messageRef,
    kind: oneOf('replace'),
    message: object<NewMessage>(newMessage),
  }),
  postpone: object<Update<'postpone'>>({ ...messageRef, kind: oneOf('postpone'), ...retry }),
});

const search = byField<QueueSearch>({
  name: object({ receiver: string, exceptIds: strings, name: string }),
  sentBeforeMs: object({ receiver: string, exceptIds: strings, sentBeforeMs: number }),
});

export const outboxProtocol: RpcProtocol<OutboxRequest, OutboxReply> = rpcProtocol('outbox', 'user', {
  request: byField<OutboxRequest>({
    notify: object({ notify: list(tuple<Notification>(string, string), notificationsPerFrameMax) }),
    search: object<SearchCall>({ search, exceptSources: strings }),
    source: object<QueueCall>({
      source: string,
      receiver: string,
      read: optional(read),
      update: optional(list(update)),
    }),
  }),
  reply: object<OutboxReply>({
    result: optional(list((item) => (typeof item === 'string' ? item : queuedMessage(item)))),
    error: optional(string),
  }),
});
