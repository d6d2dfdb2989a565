// Compares a total with its stored members, and repairs what no report has said: the total is new, its functions have
// changed, or code without it has run. The two hooks read on an entity's owner, so only what differs is activated.

import type { ClusterManager, StoredEntity } from '@actor/cluster';
import { ActorError, ask, isActorError, protocol } from '@actor/core';
import { messageOf, pause } from '@actor/core/plugin';
import { measure } from './measurement.ts';
import { decodeLedger, isUpToDate, Ledgers } from './member-ledger.ts';
import type { MemberItem } from './total-conversion.ts';
import { memberKeyOf, Members } from './total-group.ts';
import { type AnyTotal, namesOf } from './total.ts';

export type MemberQuery = { readonly total: string; readonly names: readonly string[] };
/** `stamp` is set if the ledger differs from the state, and changes with each write of the ledger. */
type MemberCheck = {
  group?: string;
  sentId?: string | undefined;
  isDue?: boolean;
  stamp?: string;
  failure?: string;
};
type GroupQuery = { readonly key?: string; readonly after?: string | undefined };
type GroupPage = { items: readonly { key: string; value: MemberItem | undefined }[]; hasMore?: boolean };

const [membersPerPage, groupsPerPage, itemsPerPage, failuresMax] = [100, 10, 20, 100];
/** Limits a pass to about 600 entities a second, for as long as it has found no difference. */
const pausePerEntityMs = 1.5;
const [retryMaxMs, stallMs, attemptsPerAsk] = [1_000, 60_000, 30];
/** It exceeds the deadline of a member's `onStart`, so that a member that hangs fails instead of blocking the pass. */
const timeoutMs = 90_000;

export async function checkMember(
  totals: readonly AnyTotal[],
  entity: StoredEntity | undefined,
  query: MemberQuery,
): Promise<MemberCheck> {
  const total = totals.find(({ name }) => name === query.total);
  if (total === undefined || !query.names.every((name) => namesOf(total.options).includes(name)))
    throw new ActorError('ACTOR_SHARD_MOVING', "A node's code lacks the total, or one of its values.");
  const stored = await entity?.getItem(Ledgers, total.name);
  const ledger = stored && decodeLedger(stored);
  const { group = '', sentId, unsent } = ledger ?? {};
  try {
    const isBehind = entity !== undefined && !isUpToDate(ledger, measure(total, entity.readState()));
    return isBehind ? { group, stamp: stored?.id ?? '' } : { group, sentId, isDue: unsent !== undefined };
  } catch (error) {
    return { group, failure: messageOf(error) };
  }
}

export async function listMembers(
  group: StoredEntity | undefined,
  { key, after }: GroupQuery,
): Promise<GroupPage> {
  if (key !== undefined) return { items: [{ key, value: await group?.getItem(Members, key) }] };
  return group?.readItems(Members, { after, limit: itemsPerPage }) ?? { items: [] };
}

export interface RecountStatus {
  /** True while a pass waits for a node of the previous release, which serves reads without a recount. */
  awaitsDeploy?: boolean;
  /** Why the pass has made no progress for a minute. */
  stall?: string | undefined;
  /** Makes a whole pass, or checks only the members that have failed. */
  check(isWhole: boolean): Promise<void>;
  addFailure(member: string, why: string): void;
  warnings(): readonly string[];
}

type Scope = { cluster: ClusterManager; total: AnyTotal; memberType: string; signal: AbortSignal };

export function createRecount(
  { cluster, total, memberType, signal }: Scope,
  setCounted: (names: readonly string[]) => Promise<true>,
): RecountStatus {
  const [{ runtime }, call, names] = [cluster.system, { signal, timeoutMs }, namesOf(total.options)];
  const members = cluster.entities(protocol(memberType, { recount: ask() }));
  const groups = cluster.entities(total);
  const readMember = (id: string) =>
    cluster.readStored<MemberCheck>(memberType, id, { total: total.name, names }, call);
  const readGroup = (id: string, query: GroupQuery) =>
    cluster.readStored<GroupPage>(total.name, id, query, call);
  /** The entities that can't be counted, with the reason. If there are more, a pass follows once these are fixed. */
  const failures = new Map<string, string>();
  let hasMoreFailures = false;
  let rejecting: Promise<unknown> | undefined;

  /** Repeats an attempt until it has a result, or fails for good. */
  async function retry<T>(attempt: (count: number) => Promise<T | undefined>): Promise<T> {
    const startMs = runtime.monotonicMs();
    for (let count = 0, why = 'a report has not reached its group'; ; count++) {
      while (!cluster.workGate.isOpen && !signal.aborted) await pause(runtime, retryMaxMs, signal);
      signal.throwIfAborted();
      const result = await attempt(count).catch((error: unknown) => {
        if (
          !isActorError(error) ||
          !(error.retryable || /_NODE_|TERMINATED|UNKNOWN_MESSAGE/.test(error.code))
        )
          throw error;
        status.awaitsDeploy ||= error.code === 'ACTOR_UNKNOWN_MESSAGE';
        why = error.message;
      });
      status.stall = result === undefined && runtime.monotonicMs() > startMs + stallMs ? why : undefined;
      if (result !== undefined) return result;
      await pause(runtime, Math.min(retryMaxMs, 10 * 2 ** count), signal);
    }
  }

  /** Resolves once the member's ledger matches its state, and its group has its last report. */
  async function recountMember(id: string, isInPass: boolean): Promise<void> {
    let asks = 0;
    const { failure } = await retry(async () => {
      const found = await readMember(id);
      const { group = '', sentId, stamp, isDue } = found;
      // The state and the ledger are not read together, so a write between the reads looks like a difference.
      if (stamp !== undefined && (await readMember(id)).stamp !== stamp) return undefined;
      if (stamp !== undefined && isInPass) await (rejecting ??= retry(() => setCounted([])));
      // A report that is due is sent at once, because code without the total may have cancelled its reminder.
      if (stamp === undefined && (!isDue || asks > 0)) {
        const item = sentId && (await readGroup(group, { key: memberKeyOf(id) })).items[0]?.value;
        if (sentId === undefined || (item && item.member === id && item.shareId === sentId)) return found;
      }
      if (asks++ % attemptsPerAsk === 0) await members.get(id).ask.recount(undefined, call);
      return undefined;
    }).catch((error: unknown) => ({ failure: messageOf(error) }));
    if (failure === undefined) failures.delete(id);
    else status.addFailure(id, failure);
  }

  /** Drops the members that are no longer in the group. Each present one has reported with its id by now. */
  async function recountGroup(id: string, after?: string): Promise<void> {
    const { items, hasMore } = await retry(() => readGroup(id, { after }));
    const checks = items.map(async ({ key, value: { member, shareId, sweptMs } = {} }) => {
      // A member that can't be read may be present.
      const { group } =
        member === undefined ? {} : await retry(() => readMember(member)).catch(() => ({ group: id }));
      if (group === id || sweptMs !== undefined) return;
      await retry(() =>
        groups
          .get(id)
          .ask.dropMember({ key, shareId }, call)
          .then(() => true),
      );
    });
    await Promise.all(checks);
    if (hasMore) await recountGroup(id, items.at(-1)?.key);
  }

  async function forEach(
    entities: Pick<typeof groups, 'find'>,
    limit: number,
    visit: (id: string) => Promise<void>,
  ) {
    for (let after: string | undefined; ;) {
      const { items, next } = await retry(() => entities.find({ after, limit, allowIncomplete: true }, call));
      await Promise.all(items.map(({ id }) => visit(id)));
      status.awaitsDeploy = false;
      if ((after = next) === undefined) return;
      if (rejecting === undefined) await pause(runtime, pausePerEntityMs * limit, signal);
    }
  }

  const status: RecountStatus = {
    async check(isWhole) {
      await Promise.all([...failures.keys()].map((id) => recountMember(id, false)));
      if (!isWhole && !(hasMoreFailures && failures.size === 0)) return;
      [hasMoreFailures, rejecting] = [false, undefined];
      await forEach(members, membersPerPage, (id) => recountMember(id, true));
      // A group that can't be read rejects its own reads, and must not hold back the others.
      await forEach(groups, groupsPerPage, (id) => recountGroup(id).catch(() => {}));
      await retry(() => setCounted(names));
    },
    addFailure(member, why) {
      if (failures.size < failuresMax) failures.set(member, why.slice(0, 200));
      else hasMoreFailures = true;
    },
    warnings() {
      const some = [...failures].slice(0, 3).map(([id, why]) => `${memberType}/${id} (${why})`);
      const failing = `can't count ${hasMoreFailures ? 'over ' : ''}${failures.size} of its members, and keeps their last values: ${some.join(', ')}`;
      const stalled =
        status.stall && !status.awaitsDeploy && `has a recount that is waiting: ${status.stall}`;
      return [some.length > 0 && failing, stalled].flatMap((text) =>
        text ? `The total "${total.name}" ${text}` : [],
      );
    },
  };
  return status;
}
