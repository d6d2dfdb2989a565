// An actor on another node, reached through one session. It becomes stale when that session ends, or when the
// host name in its address must be resolved again.

import type { NodeId, SendResult } from '@actor/core';
import { Envelope, type Exchange, type Recipient, snapshotOf, type Watcher } from '@actor/core/internal';

/** The part of a session that its recipients need. */
export interface RecipientSession {
  readonly peer: { readonly nodeId: NodeId };
  /** False once the session has ended. A session never reopens. */
  readonly isOpen: boolean;
  readonly isEstablished: boolean;
  readonly exchange: Exchange<RemoteRecipient>;
}

/** Describes an address that uses a different name for a node than the one the node advertises. */
export interface OriginAlias {
  /** The origin that the node advertises. */
  readonly advertised: string;
  readonly isStale: () => boolean;
}

const isValidUid = (uid: number): boolean => Number.isSafeInteger(uid) && uid > 0;
/**
 * The uid that is sent in place of an invalid one, which can't be encoded. No actor has this uid, so the
 * message becomes a dead letter.
 */
const unmatchableUid = Number.MAX_SAFE_INTEGER;

export class RemoteRecipient implements Recipient {
  readonly address: string;
  readonly canonicalAddress: string | undefined;
  readonly uid: number | undefined;
  readonly path: string;
  /**
   * The session's string table for which `pathId` is valid. Caching the id avoids a lookup for each message.
   */
  pathIdTable: object | undefined = undefined;
  pathId = 0;
  readonly #session: RecipientSession;
  readonly #alias: OriginAlias | undefined;

  constructor(session: RecipientSession, address: string, uid: number | undefined, alias?: OriginAlias) {
    this.#alias = alias;
    this.#session = session;
    this.address = address;
    this.uid = uid === undefined || isValidUid(uid) ? uid : unmatchableUid;
    this.path = splitAddress(address).path;
    this.canonicalAddress = alias && `${alias.advertised}/${this.path}`;
  }

  get isStale(): boolean {
    return !this.#session.isOpen || this.#alias?.isStale() === true;
  }

  send(envelope: Envelope): SendResult {
    const session = this.#session;
    if (session.isEstablished) return session.exchange.asking.send(this, envelope);
    // The handshake may replace the session, and the message is then encoded again, after the caller may have
    // changed its payload. So queue a copy, but make it only once the encoder has checked the payload's size.
    const { method, payload, sender, reply, headers } = envelope;
    const queued = new Envelope(method, payload, sender, reply, headers);
    const result = session.exchange.asking.send(this, queued);
    if (result === 'accepted') Object.assign(queued, { payload: snapshotOf(payload) });
    return result;
  }

  watch(watcher: Watcher): void {
    this.#session.exchange.watching.watch(this, watcher);
  }

  unwatch(watcher: Watcher): void {
    this.#session.exchange.watching.unwatch(this, watcher);
  }

  locate(): NodeId {
    return this.#session.peer.nodeId;
  }
}

/**
 * Splits an address into its origin and path. For `tcp://b:1/shop/cart`, they are `tcp://b:1` and
 * `shop/cart`.
 */
export function splitAddress(address: string): { readonly origin: string; readonly path: string } {
  const slash = address.indexOf('/', address.indexOf('://') + 3);
  return slash < 0
    ? { origin: address, path: '' }
    : { origin: address.slice(0, slash), path: address.slice(slash + 1) };
}
