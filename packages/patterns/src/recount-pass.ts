// Compares a total with its stored members, and repairs what no report has said: the total is new, its functions have
// changed, or code without it has run. The two hooks read on an entity's owner, so only what differs is activated.

import type { ClusterManager, StoredEntity } from '@actor/cluster';
import { ActorError, ask, isActorError, protocol } from '@actor/core';
import { messageOf, pause, backoffMs } from '@actor/core/plugin';
import { measure } from './measurement.ts';
import { decodeLedger, isUpToDate, Ledgers } from './member-ledger.ts';
import { forEachFound } from './pages.ts';
import { type MemberItem, Shares } from './total-conversion.ts';
import { memberKeyOf, Members } from './total-group.ts';
import type { AnyTotal } from './total.ts';

/** Identifies the code of a total: the names of its sums, and the `appVersion`, or `''` if that is unknown. */
export type Code = { readonly names: readonly string[]; readonly version: string };
/** The code that the last pass has counted, and the nodes at its start. */
export type Counted = Code & { readonly nodes: readonly string[] };
export type MemberQuery = Code & { readonly total: string };
/** `stamp` is set if the ledger differs from the state, and changes with each write of the ledger. */
type MemberCheck = Record<'version' | 'group', string> &
  Partial<{ sentId: string | undefined; isDue: boolean; stamp: string; failure: string }>;
type GroupQuery = { readonly key?: string; readonly after?: string | undefined };
type GroupItem = { readonly key: string; readonly value: MemberItem | undefined };
type GroupPage = { items: readonly GroupItem[]; hasMore?: boolean; hasCopies?: boolean };

const [membersPerPage, groupsPerPage, itemsPerPage, failuresMax] = [100, 10, 20, 100];
/** Limits a pass to about 600 entities a second, for as long as no read waits for it. */
const pausePerEntityMs = 1.5;
const [retryMaxMs, nodesPollMs, stallMs, attemptsPerAsk] = [1_000, 10_000, 60_000, 30];

const hasNames = (code: Code, { names }: Code): boolean => names.every((name) => code.names.includes(name));

export async function checkMember(
  totals: readonly Pick<Scope, 'total' | 'ownCode'>[],
  entity: StoredEntity | undefined,
  query: MemberQuery,
): Promise<MemberCheck> {
  const hosted = totals.find(({ total }) => total.name === query.total);
  if (hosted === undefined || !hasNames(hosted.ownCode(), query))
    throw new ActorError('ACTOR_SHARD_MOVING', "A node's code lacks the total, or one of its values.");
  const stored = await entity?.getItem(Ledgers, query.total);
  const ledger = stored && decodeLedger(stored);
  const found = { version: hosted.ownCode().version, group: ledger?.group ?? '' };
  try {
    if (entity === undefined || isUpToDate(ledger, measure(hosted.total, entity.readState())))
      return { ...found, sentId: ledger?.sentId, isDue: ledger?.unsent !== undefined };
    return { ...found, stamp: stored?.id ?? '' };
  } catch (error) {
    return { ...found, failure: messageOf(error) };
  }
}

export async function listMembers(
  group: StoredEntity | undefined,
  { key, after }: GroupQuery,
): Promise<GroupPage> {
  if (group === undefined) return { items: [] };
  if (key !== undefined) return { items: [{ key, value: await group.getItem(Members, key) }] };
  const hasCopies = after === undefined && (await group.readItems(Shares, { limit: 1 })).items.length > 0;
  return { ...(await group.readItems(Members, { after, limit: itemsPerPage })), hasCopies };
}

interface Scope {
  readonly cluster: ClusterManager;
  readonly total: AnyTotal;
  readonly memberType: string;
  readonly call: { readonly signal: AbortSignal; readonly timeoutMs: number };
  readonly ownCode: () => Code;
  readonly setCounted: (counted: Partial<Counted>) => Promise<unknown>;
}

export const isTransient = (error: unknown): error is ActorError =>
  isActorError(error) && (error.retryable || /_NODE_|TERMINATED|UNKNOWN_MESSAGE/.test(error.code));

export class Recount {
  readonly #scope: Scope;
  /** The members that can't be counted, with the reason. If there are more, a pass follows once these are fixed. */
  readonly #failures = new Map<string, string>();
  #hasMoreFailures = false;
  /** True while a pass waits for a node of the previous release, which serves reads without a recount. */
  #awaitsDeploy = false;
  /** Why the pass has made no progress for a minute. */
  #stall: string | undefined;
  #checkedNodes: string | undefined;
  /** The version of all nodes on which the pass has checked a member, or `''` if they differ. */
  #version = '';
  #rejecting: Promise<unknown> | undefined;
  /** Aborts when a read waits for the pass, which then doesn't pause. */
  #hurry = new AbortController();

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** Decides whether a node with the code `reader` may read the total. */
  isReadable(counted: Counted, reader: Code): boolean {
    const nodes = this.#nodes();
    if (this.#awaitsDeploy) return true;
    if (this.#checkedNodes === String(nodes)) return hasNames(counted, reader);
    // If all nodes have restarted, an import or other code may have changed the members in between.
    const isSame = reader.version !== '' && reader.version === counted.version && hasNames(counted, reader);
    if (isSame && nodes.some((one) => counted.nodes.includes(one))) return true;
    this.#hurry.abort();
    return false;
  }

  async run(): Promise<void> {
    const [{ runtime }, { signal }] = [this.#scope.cluster.system, this.#scope.call];
    for (; !signal.aborted; await pause(runtime, nodesPollMs, signal, this.#hurry.signal)) {
      await this.#check().catch((error: unknown) => (this.#stall = messageOf(error)));
      [this.#awaitsDeploy, this.#hurry] = [false, new AbortController()];
    }
  }

  /** Checks the members that have failed, and then makes a whole pass if one is needed. */
  async #check(): Promise<void> {
    const { total, memberType, ownCode, setCounted } = this.#scope;
    await Promise.all([...this.#failures.keys()].map((id) => this.#recountMember(id, false)));
    const nodes = this.#nodes();
    if (String(nodes) === this.#checkedNodes && !(this.#hasMoreFailures && this.#failures.size === 0)) return;
    [this.#hasMoreFailures, this.#rejecting, this.#version] = [false, undefined, ownCode().version];
    await this.#forEach(memberType, membersPerPage, (id) => this.#recountMember(id, true));
    // A group that can't be read rejects its own reads, and must not hold back the others.
    await this.#forEach(total.name, groupsPerPage, (id) => this.#recountGroup(id).catch(() => {}));
    await this.#retry(() => setCounted({ ...ownCode(), version: this.#version, nodes }));
    this.#checkedNodes = String(nodes);
  }

  #nodes(): readonly string[] {
    return this.#scope.cluster.members().map(({ nodeId, incarnation }) => `${nodeId} ${incarnation}`);
  }

  addFailure(member: string, why: string): void {
    if (this.#failures.size < failuresMax) this.#failures.set(member, why.slice(0, 200));
    else this.#hasMoreFailures = true;
  }

  *warnings(): Iterable<string> {
    const { total, memberType } = this.#scope;
    const some = [...this.#failures].slice(0, 3).map(([id, why]) => `${memberType}/${id} (${why})`);
    const count = `${this.#hasMoreFailures ? 'over ' : ''}${this.#failures.size}`;
    if (some.length > 0)
      yield `The total "${total.name}" can't count ${count} of its members, and keeps their last values: ${some.join(', ')}`;
    if (this.#stall && !this.#awaitsDeploy) yield `The recount of "${total.name}" is waiting: ${this.#stall}`;
  }

  #forEach(type: string, limit: number, visit: (id: string) => Promise<void>): Promise<void> {
    const { cluster, call } = this.#scope;
    const finder = cluster.entities(protocol(type, {}));
    const findPage = async (after: string | undefined) => {
      this.#awaitsDeploy = false;
      if (after)
        await pause(cluster.system.runtime, pausePerEntityMs * limit, call.signal, this.#hurry.signal);
      return this.#retry(() => finder.find({ after, limit, allowIncomplete: true }, call));
    };
    return forEachFound(findPage, ({ id }) => visit(id));
  }

  /** Resolves once the member's ledger matches its state, and its group has its last report. */
  async #recountMember(id: string, isInPass: boolean): Promise<void> {
    const { cluster, memberType, call, setCounted } = this.#scope;
    let asks = 0;
    const { failure } = await this.#retry(async () => {
      const found = await this.#readMember(id);
      const { group, sentId, stamp, isDue } = found;
      if (found.version !== this.#version) this.#version = '';
      // The state and the ledger are not read together, so a write between the reads looks like a difference.
      if (stamp !== undefined && (await this.#readMember(id)).stamp !== stamp) return undefined;
      if (stamp !== undefined && isInPass)
        await (this.#rejecting ??= this.#retry(() => setCounted({ names: [] })));
      // A report that is due is sent at once, because code without the total may have cancelled its reminder.
      if (stamp === undefined && (!isDue || asks > 0)) {
        const item = sentId && (await this.#readGroup(group, { key: memberKeyOf(id) })).items[0]?.value;
        if (sentId === undefined || (item && item.member === id && item.shareId === sentId)) return found;
      }
      const member = cluster.entities(protocol(memberType, { recount: ask() })).get(id);
      if (asks++ % attemptsPerAsk === 0) await member.ask.recount(undefined, call);
      return undefined;
    }).catch((error: unknown) => ({ failure: messageOf(error) }));
    if (failure === undefined) this.#failures.delete(id);
    else this.addFailure(id, failure);
  }

  /** Drops the members that are no longer in the group. Each present one has reported with its id by now. */
  async #recountGroup(id: string, after?: string): Promise<void> {
    const { cluster, total, call } = this.#scope;
    const group = cluster.entities(total).get(id);
    const { items, hasMore, hasCopies } = await this.#retry(() => this.#readGroup(id, { after }));
    if (hasCopies) void group.tell.sweep({});
    const checks = items.map(async ({ key, value: { member, shareId, sweptMs } = {} }) => {
      // A member that can't be read may be present.
      const found =
        member && (await this.#retry(() => this.#readMember(member)).catch(() => ({ group: id })));
      if ((found && found.group === id) || sweptMs !== undefined) return;
      await this.#retry(() => group.ask.dropMember({ key, shareId }, call).then(() => true));
    });
    await Promise.all(checks);
    if (hasMore) await this.#recountGroup(id, items.at(-1)?.key);
  }

  #readMember(id: string): Promise<MemberCheck> {
    const { cluster, total, memberType, ownCode, call } = this.#scope;
    return cluster.readStored(memberType, id, { ...ownCode(), total: total.name }, call);
  }

  #readGroup(id: string, query: GroupQuery): Promise<GroupPage> {
    return this.#scope.cluster.readStored(this.#scope.total.name, id, query, this.#scope.call);
  }

  /** Repeats an attempt until it has a result, or fails for good. */
  async #retry<T>(attempt: () => Promise<T | undefined>): Promise<T> {
    const [{ system, workGate }, { signal }] = [this.#scope.cluster, this.#scope.call];
    const startMs = system.runtime.monotonicMs();
    for (let failures = 1, why = 'a report has not reached its group'; ; failures += 1) {
      while (!workGate.isOpen && !signal.aborted) await pause(system.runtime, retryMaxMs, signal);
      signal.throwIfAborted();
      const result = await attempt().catch((error: unknown) => {
        if (!isTransient(error)) throw error;
        this.#awaitsDeploy ||= error.code === 'ACTOR_UNKNOWN_MESSAGE';
        why = error.message;
      });
      this.#stall =
        result === undefined && system.runtime.monotonicMs() > startMs + stallMs ? why : undefined;
      if (result !== undefined) return result;
      await pause(system.runtime, backoffMs({ minMs: 10, maxMs: retryMaxMs }, failures), signal);
    }
  }
}
