// The queue of one limit, with a cached head for each tenant. Steps without a tenant count as one tenant, whose key is
// empty. It finds the tenants by skipping through the index, so one tenant's backlog costs one read.

import { QueueHead, queuePageSize, type QueuedRun } from './queue.ts';
import { endOfTenant, tenantKeyPrefix, tenantOfTurn } from './turn.ts';

/** A range of a workflow's rows to read from the store. */
export interface QueueRead {
  readonly workflow: string;
  readonly from: string;
  readonly before?: string;
  /** True if the read looks for tenants, instead of continuing the queue of one. */
  readonly isSearch?: boolean;
}

export class TenantQueues {
  readonly #heads = new Map<string, QueueHead>();
  /** For each workflow, the sort key from which there may be rows of unknown tenants. */
  readonly #searchCursors = new Map<string, string>();
  #isSearching = false;
  readonly #onTenant: (tenant: string) => void;

  /** @param onTenant - Called when a tenant may have got a queued run. */
  constructor(onTenant: (tenant: string) => void) {
    this.#onTenant = onTenant;
  }

  get isEmpty(): boolean {
    return this.#heads.size === 0 && this.knowsAllTenants;
  }

  get knowsAllTenants(): boolean {
    return this.#searchCursors.size === 0 && !this.#isSearching;
  }

  has(tenant: string): boolean {
    return this.#heads.has(tenant);
  }

  /** Records that a workflow may have unread rows from this sort key onwards. An empty key includes all tenants. */
  markUnread(workflow: string, turn: string): void {
    this.#headOf(tenantOfTurn(turn)).markUnread(workflow, turn);
  }

  /** Adds a run that has just been stored as queued, or returns one that `shift` has removed to its position. */
  add(run: QueuedRun): void {
    this.#headOf(tenantOfTurn(run.turn)).add(run);
  }

  /** Returns true if the tenant of this sort key may have an earlier run in the queue. */
  mayHaveRunBefore(turn: string, skipped: ReadonlySet<string>): boolean {
    return this.#heads.get(tenantOfTurn(turn))?.mayHaveRunBefore(turn, skipped) === true;
  }

  /** Removes and returns the tenant's next run, unless unread rows may come before it. */
  shift(tenant: string, skipped: ReadonlySet<string>): QueuedRun | undefined {
    const run = this.#heads.get(tenant)?.shift(skipped);
    this.#removeIfEmpty(tenant);
    return run;
  }

  /** Returns true if the tenant's next run depends on a read that is in flight. */
  isReading(tenant: string): boolean {
    return this.#heads.get(tenant)?.isReading === true;
  }

  /** Returns the next page of the tenant's queue to read, if any. The caller must pass the result to `addPage`. */
  beginRead(tenant: string, skipped?: ReadonlySet<string>): QueueRead | undefined {
    const read = this.#heads.get(tenant)?.beginNextPageRead(skipped);
    // A read without a tenant has no end, so that it also shows whether there are tenants.
    return read === undefined || tenant === '' ? read : { ...read, before: endOfTenant(tenant) };
  }

  /** Like `beginRead`, for the rows of unknown tenants. */
  beginSearch(): QueueRead | undefined {
    const [next] = this.#searchCursors;
    if (this.#isSearching || next === undefined) return undefined;
    const [workflow, from] = next;
    this.#searchCursors.delete(workflow);
    this.#isSearching = true;
    return { workflow, from, isSearch: true };
  }

  addPage({ workflow, from, isSearch }: QueueRead, page: readonly QueuedRun[]): void {
    const last = page.length >= queuePageSize ? page.at(-1) : undefined;
    if (isSearch === true) {
      this.#isSearching = false;
      for (const run of page) this.add(run);
      if (last === undefined) return;
      this.markUnread(workflow, `${last.turn}!`);
      if (!this.#searchCursors.has(workflow))
        this.#searchCursors.set(workflow, endOfTenant(tenantOfTurn(last.turn)));
      return;
    }
    const tenant = tenantOfTurn(from);
    const own = page.filter(({ turn }) => tenantOfTurn(turn) === tenant);
    this.#headOf(tenant).addPage(own);
    this.#removeIfEmpty(tenant);
    if (from === '' && (own.length < page.length || last !== undefined))
      this.#searchCursors.set(workflow, tenantKeyPrefix);
  }

  #headOf(tenant: string): QueueHead {
    const head = this.#heads.get(tenant) ?? new QueueHead();
    this.#heads.set(tenant, head);
    this.#onTenant(tenant);
    return head;
  }

  #removeIfEmpty(tenant: string): void {
    if (this.#heads.get(tenant)?.isEmpty === true) this.#heads.delete(tenant);
  }
}
