// The user of a session or an event stream, with the credentials that have identified them. Credentials with an
// `expiresAtMs` are valid until then, and a session renews them. All others are authenticated again periodically.
//
// The credentials are in private fields, so that printing or serializing a login can't reveal them.

import { isDeepStrictEqual } from 'node:util';
import type { ActorError, User } from '@actor/core';
import type { GatewayContext } from '../context.ts';
import { type Authenticator, type RequestHeaders, userChangedError } from './authenticator.ts';

const renewBeforeExpiryMs = 30_000;
const renewIntervalMinMs = 250;
/**
 * How long a login stays usable while `authenticate` fails. It needs a bound, because a function that throws for
 * revoked credentials looks like an outage that never ends.
 */
const outageMaxMs = 900_000;

type LoginContext = GatewayContext & { readonly authenticator: Authenticator };

/** What a session or an event stream passes to `Login.recheck`. */
interface Recheck {
  /** Marks a periodic check. It waits for a permit to call `authenticate`, and is dropped if this then returns false. */
  readonly isWanted: (() => boolean) | undefined;
  /** Ends whatever the login no longer permits. It never rejects. */
  readonly checkPermissions: () => Promise<void>;
  /** Called if `authenticate` refuses the credentials, or returns another user. */
  readonly onRejected: (error: ActorError) => void;
}

export class Login {
  user: User;
  /**
   * True if the gateway has requested a new token. Unsolicited tokens are ignored, so that a client can't
   * keep `authenticate` busy.
   */
  isRenewalRequested = false;
  /**
   * True if `authenticate` rejected the credentials, or the client's renewed token. The login then counts as expired,
   * and the session waits for the client to reconnect with valid ones.
   */
  isRejected = false;
  /** True from when `authenticate` has been failing for `outageMaxMs` until it answers. The login then permits nothing. */
  isSuspended = false;
  readonly #context: LoginContext;
  readonly #headers: RequestHeaders;
  readonly #token: string | undefined;
  #renewAtMs = Infinity;
  #failingSinceMs: number | undefined;
  #hasPeriodicCheck = false;
  #startedCheckCount = 0;
  /** The number of the newest check whose user has been adopted. */
  #adoptedCheck = 0;

  /** @param token - The token of a hello or token frame, which takes the place of the `Authorization` header. */
  constructor(context: LoginContext, user: User, headers: RequestHeaders, token?: string) {
    this.user = user;
    this.#context = context;
    this.#headers = headers;
    this.#token = token;
    this.#scheduleRenewal();
  }

  isExpired(wallMs: number): boolean {
    return this.isRejected || wallMs >= (this.user.expiresAtMs ?? Infinity);
  }

  /** Returns true if it is time to ask the client for a new token, and schedules the next request. */
  shouldRequestRenewal(wallMs: number): boolean {
    if (wallMs < this.#renewAtMs) return false;
    this.#scheduleRenewal();
    return (this.isRenewalRequested = true);
  }

  /**
   * Authenticates a new token, and calls `admit` with its login.
   * @throws as `Authenticator.authenticate` does, and if the token belongs to another user.
   */
  renew(token: string, admit: (login: Login) => void): Promise<void> {
    return this.#authenticate(token, (user) => admit(new Login(this.#context, user, this.#headers, token)));
  }

  /** Checks the credentials and the permissions again. Resolves to false if `authenticate` threw or timed out. */
  async recheck({ isWanted, checkPermissions, onRejected }: Recheck): Promise<boolean> {
    // The permissions don't wait for `authenticate`, so that its outage doesn't delay a revocation.
    const permissions = checkPermissions();
    try {
      if (await this.#recheckCredentials(isWanted)) await checkPermissions();
      return true;
    } catch (thrown) {
      const error = thrown as ActorError;
      if (!error.retryable) onRejected(error);
      else if (this.isSuspended) await checkPermissions();
      return !error.retryable;
    } finally {
      await permissions;
    }
  }

  /** Returns true if `user` has changed, for example in its permissions. */
  async #recheckCredentials(isWanted: Recheck['isWanted']): Promise<boolean> {
    // Credentials with an expiry may be valid only once.
    if (this.user.expiresAtMs !== undefined || this.isRejected) return false;
    if (isWanted === undefined) return this.#check();
    if (this.#hasPeriodicCheck) return false;
    this.#hasPeriodicCheck = true;
    const release = await this.#context.authenticator.periodicChecks.acquire();
    try {
      return isWanted() && (await this.#check());
    } finally {
      this.#hasPeriodicCheck = false;
      release();
    }
  }

  #check(): Promise<boolean> {
    const number = (this.#startedCheckCount += 1);
    const adopt = (user: User): boolean => {
      this.#failingSinceMs = undefined;
      this.isSuspended = false;
      // A slow check must not bring back the permissions that a later one has found revoked.
      if (number < this.#adoptedCheck) return false;
      const before = this.user;
      [this.user, this.#adoptedCheck] = [user, number];
      this.#scheduleRenewal();
      return !isDeepStrictEqual(before, user);
    };
    return this.#authenticate(this.#token, adopt).catch((error: ActorError) => {
      if (error.retryable) this.#recordFailure();
      throw error;
    });
  }

  #authenticate<T>(token: string | undefined, admit: (user: User) => T): Promise<T> {
    const { authenticator } = this.#context;
    return authenticator.authenticate(authenticator.readCredentials(this.#headers, token), (user) => {
      if (user.subject !== this.user.subject) throw userChangedError();
      return admit(user);
    });
  }

  #recordFailure(): void {
    const { runtime, limits } = this.#context;
    const nowMs = runtime.monotonicMs();
    if (nowMs - (this.#failingSinceMs ??= nowMs) < outageMaxMs) return;
    limits.recordHit('outageMaxMs', { max: outageMaxMs, subject: this.user.subject });
    this.isSuspended = true;
  }

  #scheduleRenewal(): void {
    const wallMs = this.#context.runtime.wallMs();
    const leftMs = (this.user.expiresAtMs ?? Infinity) - wallMs;
    this.#renewAtMs = wallMs + Math.max(leftMs - renewBeforeExpiryMs, leftMs / 2, renewIntervalMinMs);
  }
}
