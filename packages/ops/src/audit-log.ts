// The audit log of the admin endpoint: what each user did, and which requests were rejected. Its lines are
// written at every log level. They contain names and ids, but never a token, a payload or a setting's value.

import { createHash } from 'node:crypto';
import type { PartContext } from '@actor/cluster';
import type { Logger, Runtime, Timer } from '@actor/core';

export type AuditFields = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

/** A request that failed authentication or authorization. */
export interface Rejection {
  readonly reason:
    | 'no credentials'
    | 'invalid credentials'
    | 'missing permission'
    | 'cross-site request'
    | 'foreign host'
    | 'authenticate failed';
  readonly route: string;
  /** The permission that the route requires. */
  readonly right: string;
  readonly subject?: string | undefined;
  readonly remoteAddress?: string | undefined;
}

/**
 * Any client can cause a rejection, so only this many are logged per window. Each reason has its own limit, so
 * that a flood of wrong tokens doesn't hide a signed-in user who lacks a permission.
 */
const rejectionLinesMax = 10;
const rejectionWindowMs = 60_000;
/** How long the further requests of an export or import are not logged, unless they fail. */
const repeatWindowMs = 60_000;
/** How long a user's repeats of one read are not logged. An open page repeats its reads every few seconds. */
const readWindowMs = 600_000;
const recentReadsMax = 1_000;
const fieldMaxChars = 1_024;

export class AuditLog {
  readonly #logger: Logger;
  readonly #runtime: Runtime;
  /** The number of rejections for each reason in the current window. */
  readonly #rejectionCounts = new Map<Rejection['reason'], number>();
  #windowTimer: Timer | undefined;
  #isClosed = false;
  #lastLogged = { key: '', untilMs: 0 };
  /** When each recent read was logged, by a digest of its user and its request. The oldest comes first. */
  readonly #recentReads = new Map<string, number>();

  constructor({ logger, runtime }: Pick<PartContext, 'logger' | 'runtime'>) {
    this.#logger = logger.child({ audit: true });
    this.#runtime = runtime;
  }

  /** Returns the audit trail for one authorized request of this user. */
  forRequest(subject: string): RequestAudit {
    return new RequestAudit(this.#logger, subject, (key) => this.#isRepeat(key));
  }

  #isRepeat(key: string): boolean {
    const nowMs = this.#runtime.monotonicMs();
    if (key === this.#lastLogged.key && nowMs < this.#lastLogged.untilMs) return true;
    this.#lastLogged = { key, untilMs: nowMs + repeatWindowMs };
    return false;
  }

  /** Returns true if the user's identical read was logged recently. Otherwise, the caller must log this one. */
  isRepeatedRead(subject: string, request: object): boolean {
    const key = createHash('sha256')
      .update(JSON.stringify([subject, request]))
      .digest('base64');
    const nowMs = this.#runtime.monotonicMs();
    if (nowMs < (this.#recentReads.get(key) ?? -Infinity) + readWindowMs) return true;
    this.#recentReads.delete(key);
    const [oldest = ''] = this.#recentReads.set(key, nowMs).keys();
    if (this.#recentReads.size > recentReadsMax) this.#recentReads.delete(oldest);
    return false;
  }

  reject(rejection: Rejection): void {
    const count = (this.#rejectionCounts.get(rejection.reason) ?? 0) + 1;
    this.#rejectionCounts.set(rejection.reason, count);
    if (count <= rejectionLinesMax) this.#logger.warn(rejection, 'rejected an admin request');
    // A slow `authenticate` may finish after the endpoint has stopped. A timer would keep the process alive.
    if (!this.#isClosed)
      this.#windowTimer ??= this.#runtime.after(rejectionWindowMs, () => this.#endWindow());
  }

  /** Logs the counts that are still pending, and stops the timer. */
  close(): void {
    this.#isClosed = true;
    this.#endWindow();
  }

  #endWindow(): void {
    this.#windowTimer?.cancel();
    this.#windowTimer = undefined;
    for (const [reason, count] of this.#rejectionCounts)
      if (count > rejectionLinesMax)
        this.#logger.warn(
          { reason, omitted: count - rejectionLinesMax },
          'rejected more admin requests than were logged',
        );
    this.#rejectionCounts.clear();
  }
}

/** The audit trail of one request. Each of its lines has the user's `subject` and all fields added so far. */
export class RequestAudit {
  readonly #logger: Logger;
  readonly #isRepeat: (key: string) => boolean;
  #fields: AuditFields;

  constructor(logger: Logger, subject: string, isRepeat: (key: string) => boolean) {
    this.#isRepeat = isRepeat;
    this.#logger = logger;
    this.#fields = { subject };
  }

  /** Adds fields to the later lines of this request. Long strings are truncated. Never pass a secret. */
  add(fields: AuditFields): void {
    const given = Object.entries(fields)
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => [name, typeof value === 'string' ? value.slice(0, fieldMaxChars) : value]);
    this.#fields = { ...this.#fields, ...(Object.fromEntries(given) as AuditFields) };
  }

  /** Writes a line. */
  record(message: string): void {
    this.#logger.info(this.#fields, message);
  }

  /**
   * Runs `action`, and writes a line before it as well as after it, because the process may exit before a slow
   * action finishes. The second line has the response's `status`. It reports a failure if that is an error
   * status, or if `action` has added an error `code`.
   * @param isInSeries - if true, and a request with the same fields has just been logged, only a failure is logged
   */
  async track<R extends { readonly status: number }>(
    message: string,
    action: () => R | Promise<R>,
    isInSeries = false,
  ): Promise<R> {
    const isRepeat = isInSeries && this.#isRepeat(JSON.stringify(this.#fields));
    if (!isRepeat) this.record(message);
    let status = 500;
    try {
      const response = await action();
      status = response.status;
      return response;
    } finally {
      this.add({ status });
      const hasSucceeded = status < 300 && this.#fields['code'] === undefined;
      if (!isRepeat || !hasSucceeded)
        this.record(`the operator's request ${hasSucceeded ? 'succeeded' : 'failed'}`);
    }
  }
}
