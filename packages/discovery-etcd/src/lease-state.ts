// Decides the next step for keeping one key registered in etcd: obtain a lease, write the key, renew the
// lease or wait. It uses no I/O and no clock, and replaces the lease tracking of the etcd client library.
//
// The lease's TTL is counted from when the renewal request was sent. etcd counts from when it received the
// request, so this node always considers the lease expired before etcd does.

export type LeaseStep =
  | { readonly kind: 'grant' }
  | { readonly kind: 'put'; readonly lease: string }
  | { readonly kind: 'renew'; readonly lease: string }
  | { readonly kind: 'wait'; readonly ms: number };

interface Lease {
  readonly id: string;
  readonly ttlMs: number;
  readonly sinceMs: number;
}

export class LeaseState {
  #lease: Lease | undefined;
  /** The etcd revision at which the key was last written, or undefined if the key must be written again. */
  #writtenRevision: number | undefined;
  #lostLeaseCount = 0;
  /**
   * Whether the next step may write the key even if a lease renewal is due. It is set after each grant or
   * renewal. A renewal is due every third of the TTL. If etcd takes longer than that to respond, the next
   * renewal is due as soon as the last one returns, and without this flag the key would never be written.
   */
  #shouldWriteBeforeRenewal = false;

  /** The id of the lease to revoke on deregistration. It may already have expired. */
  get lease(): string | undefined {
    return this.#lease?.id;
  }

  /** The number of leases lost so far. */
  get lostLeaseCount(): number {
    return this.#lostLeaseCount;
  }

  nextStep(nowMs: number): LeaseStep {
    if (this.#lease !== undefined && nowMs >= this.#lease.sinceMs + this.#lease.ttlMs) this.recordLeaseLoss();
    const lease = this.#lease;
    if (lease === undefined) return { kind: 'grant' };
    const renewInMs = lease.sinceMs + lease.ttlMs / 3 - nowMs;
    const mayWrite = renewInMs > 0 || this.#shouldWriteBeforeRenewal;
    this.#shouldWriteBeforeRenewal = false;
    if (mayWrite && this.#writtenRevision === undefined) return { kind: 'put', lease: lease.id };
    if (renewInMs <= 0) return { kind: 'renew', lease: lease.id };
    return { kind: 'wait', ms: renewInMs };
  }

  recordGrant(id: string, ttlMs: number, sentMs: number): void {
    this.#lease = { id, ttlMs, sinceMs: sentMs };
    this.#writtenRevision = undefined;
    this.#shouldWriteBeforeRenewal = true;
  }

  recordWrite(revision: number): void {
    this.#writtenRevision = revision;
    this.#shouldWriteBeforeRenewal = false;
  }

  /** Records a renewal. A `ttlMs` of 0 means that etcd no longer has the lease. */
  recordRenewal(ttlMs: number, sentMs: number): void {
    if (this.#lease === undefined) return;
    if (ttlMs <= 0) this.recordLeaseLoss();
    else this.#lease = { id: this.#lease.id, ttlMs, sinceMs: sentMs };
    this.#shouldWriteBeforeRenewal = true;
  }

  /** Records that the lease is gone, together with the key written under it. */
  recordLeaseLoss(): void {
    if (this.#lease === undefined) return;
    this.#lease = undefined;
    this.#writtenRevision = undefined;
    this.#lostLeaseCount += 1;
  }

  /** Records that the value has changed and must be written again. */
  markStale(): void {
    this.#writtenRevision = undefined;
  }

  /**
   * Records that a listing at `revision` lacks the key. Returns true if the key was deleted, or false if the
   * listing predates the write.
   */
  recordMissingKey(revision: number): boolean {
    if (this.#writtenRevision === undefined || revision < this.#writtenRevision) return false;
    this.#writtenRevision = undefined;
    return true;
  }
}
