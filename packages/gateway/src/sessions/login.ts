// Who a session is for, and until when. The client is asked for a new token before its own expires, and again after half of what is left.

import type { User } from '@actor/core';
import type { RequestHeaders } from '../access/gate.ts';

const renewBeforeMs = 30_000;
const renewAfterMinMs = 250;

export class Login {
  readonly user: User;
  /** Those of the connection, for `authenticate` of the next token. A user who never expires needs none. */
  readonly headers: RequestHeaders | undefined;
  /** A token that nobody has asked for is passed over, so that a client can't keep `authenticate` busy. */
  isAsked = false;
  /** The client's new token was rejected. The login counts as expired, and the session waits for a resume with a valid token. */
  isRejected = false;
  #renewAtMs = Infinity;

  constructor(user: User, headers: RequestHeaders, wallMs: number) {
    this.user = user;
    this.headers = user.expiresAtMs === undefined ? undefined : headers;
    this.#plan(wallMs);
  }

  isExpired(wallMs: number): boolean {
    return this.isRejected || wallMs >= (this.user.expiresAtMs ?? Infinity);
  }

  /** True each time that the client is to be asked. */
  isDue(wallMs: number): boolean {
    if (wallMs < this.#renewAtMs) return false;
    this.#plan(wallMs);
    return (this.isAsked = true);
  }

  #plan(wallMs: number): void {
    const leftMs = (this.user.expiresAtMs ?? Infinity) - wallMs;
    this.#renewAtMs = wallMs + Math.max(leftMs - renewBeforeMs, leftMs / 2, renewAfterMinMs);
  }
}
