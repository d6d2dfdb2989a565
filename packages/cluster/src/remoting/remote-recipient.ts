// An actor on another node, reached by one session. It is stale when that session has ended, or when the name that led to it has to be resolved again.

import type { NodeId, SendResult } from '@actor/core';
import { type Envelope, type Exchange, type Recipient, type Watcher, withSnapshot } from '@actor/core/plugin';

/** A session with another node, as far as its recipients need it. */
export interface RecipientSession {
  readonly peer: { readonly nodeId: NodeId };
  /** An ended one stays so. */
  readonly isOpen: boolean;
  readonly isEstablished: boolean;
  readonly exchange: Exchange<RemoteRecipient>;
}

/** Describes an address that uses another name of a node than the advertised one. */
export interface Alias {
  /** The origin that the node advertises. */
  readonly advertised: string;
  readonly isStale: () => boolean;
}

const isUid = (uid: number): boolean => Number.isSafeInteger(uid) && uid > 0;
/** In place of what can be no number of a life, and can't travel: nobody has it. */
const noUid = Number.MAX_SAFE_INTEGER;

export class RemoteRecipient implements Recipient {
  readonly address: string;
  readonly canonicalAddress: string | undefined;
  readonly uid: number | undefined;
  readonly path: string;
  /** The number of its path, among these texts of a session. */
  pathIn: object | undefined = undefined;
  pathNumber = 0;
  readonly #session: RecipientSession;
  readonly #alias: Alias | undefined;

  constructor(session: RecipientSession, address: string, uid: number | undefined, alias?: Alias) {
    this.#alias = alias;
    this.#session = session;
    this.address = address;
    this.uid = uid === undefined || isUid(uid) ? uid : noUid;
    this.path = splitAddress(address).path;
    this.canonicalAddress = alias && `${alias.advertised}/${this.path}`;
  }

  get isStale(): boolean {
    return !this.#session.isOpen || this.#alias?.isStale() === true;
  }

  send(envelope: Envelope): SendResult {
    const session = this.#session;
    // The handshake may move the message to another session, which encodes it again.
    return session.exchange.asking.send(
      this,
      session.isEstablished ? envelope : withSnapshot(envelope, 'keep'),
    );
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

/** `tcp://b:1/shop/cart` has the origin `tcp://b:1` and the path `shop/cart`. */
export function splitAddress(address: string): { readonly origin: string; readonly path: string } {
  const slash = address.indexOf('/', address.indexOf('://') + 3);
  return slash < 0
    ? { origin: address, path: '' }
    : { origin: address.slice(0, slash), path: address.slice(slash + 1) };
}
