// Resolves addresses to recipients, for sends, watches, incoming messages and `locate`. Local actors, remote
// nodes, entities and threads each register a resolver.

import type { Discard } from '../contract/dead-letter.ts';
import { noSuchActorError, type DetachedReason, notConnectedError } from '../contract/caller-errors.ts';
import type { Recipient, Watcher } from '../contract/recipient.ts';
import { pathOf } from './address.ts';
import { RemoteAddress } from './remote-address.ts';
import type { Envelope } from '../contract/envelope.ts';
import type { SendResult } from '../contract/ref.ts';
import type { ActorError } from '../errors.ts';

/**
 * Resolves the addresses that it is responsible for, and returns undefined for all others. `uid` selects one
 * incarnation of the actor, and undefined matches any. A resolver must not throw.
 * @experimental
 */
export interface Resolver {
  /** Returns the recipient at a path of this system. */
  atPath?(path: string, uid: number | undefined): Recipient | undefined;
  /**
   * Returns the recipient at a remote address, which is one whose origin (scheme, host and port) is not that
   * of this system.
   */
  atAddress?(address: string, uid: number | undefined): Recipient | undefined;
}

export class AddressRegistry {
  /**
   * The prefix of this system's addresses, such as `tcp://127.0.0.1:8081`. The bridge (the connection to a
   * cluster) that was attached last supplies it. Before the first bridge is attached, it is
   * `actor://<system name>`.
   */
  origin: string;
  /**
   * The reason that errors give for a send to a remote address while the system is not connected to a
   * cluster.
   */
  detachedReason: DetachedReason = 'not-yet';
  /**
   * A counter that increases whenever an address resolver is added or removed. A ref compares it with the
   * value that it last saw, to detect that its cached destination may be outdated.
   */
  resolverVersion = 0;
  readonly #localOrigin: string;
  readonly #discard: Discard;
  /** The registered resolvers, newest first. */
  #resolvers: readonly Resolver[] = [];

  constructor(localOrigin: string, discard: Discard) {
    this.origin = this.#localOrigin = localOrigin;
    this.#discard = discard;
  }

  /**
   * Adds a resolver that takes precedence over the earlier ones. Returns a function that removes the
   * resolver.
   */
  register(resolver: Resolver): () => void {
    this.#setResolvers([resolver, ...this.#resolvers]);
    return () => this.#setResolvers(this.#resolvers.filter((other) => other !== resolver));
  }

  /** Returns the current recipient at an address, or at a path of this system. */
  resolve(address: string, uid: number | undefined): Recipient {
    const path = this.#toLocalPath(address);
    if (path !== undefined) return this.resolvePath(path, uid);
    for (const resolver of this.#resolvers) {
      const found = resolver.atAddress?.(address, uid);
      if (found !== undefined) return found;
    }
    return new Nobody(address, uid, this.#discard, () => notConnectedError(address, this.detachedReason));
  }

  /** Returns the current recipient at a local path, even if the path looks like a full address. */
  resolvePath(path: string, uid: number | undefined): Recipient {
    for (const resolver of this.#resolvers) {
      const found = resolver.atPath?.(path, uid);
      if (found !== undefined) return found;
    }
    const address = `${this.origin}/${path}`;
    return new Nobody(address, uid, this.#discard, () => noSuchActorError(address));
  }

  /**
   * Returns a recipient that a ref can hold permanently, because it resolves the address again when needed.
   */
  resolveLazily(address: string, uid: number | undefined): Recipient {
    const path = this.#toLocalPath(address);
    return path === undefined ? new RemoteAddress(this, address, uid) : this.resolvePath(path, uid);
  }

  #toLocalPath(address: string): string | undefined {
    if (!address.includes('://')) return address;
    // An address is local if it starts with this system's current prefix (its origin), or with the `actor://`
    // prefix that the system had before it joined a cluster. Refs that were created before the join therefore
    // stay valid.
    const isLocal = address.startsWith(`${this.origin}/`) || address.startsWith(`${this.#localOrigin}/`);
    return isLocal ? pathOf(address) : undefined;
  }

  #setResolvers(resolvers: readonly Resolver[]): void {
    this.#resolvers = resolvers;
    this.resolverVersion += 1;
  }
}

/**
 * The recipient for an address that currently can't be resolved. It turns every message into a dead letter with the
 * reason `no-route`, and a ref resolves the address again for its next message.
 * @experimental
 */
export class Nobody implements Recipient {
  readonly address: string;
  readonly uid: number | undefined;
  readonly isStale = true;
  readonly #discard: Discard;
  readonly #createError: () => ActorError;

  /** @param why - creates the error with which a request is rejected */
  constructor(address: string, uid: number | undefined, discard: Discard, why: () => ActorError) {
    this.address = address;
    this.uid = uid;
    this.#discard = discard;
    this.#createError = why;
  }

  send(envelope: Envelope): SendResult {
    this.#discard(envelope, this.address, 'no-route');
    envelope.reply?.reject(this.#createError());
    return 'no-route';
  }

  watch(watcher: Watcher): void {
    watcher.terminated(this);
  }

  unwatch(): void {}

  locate(): undefined {
    return undefined;
  }
}
