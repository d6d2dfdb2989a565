// The places that the steps of this node hold in limits, or have asked for. It also looks through the rows for queues now and then: a limit
// that has begun anew, or has missed a message, learns of its queue in this way.

import type { ClusterManager, EntityHandle } from '@actor/cluster';
import { actor, type ActorRef, isActorError, type Logger } from '@actor/core';
import { priorityMax } from '../history/step-options.ts';
import { Directory } from '../directory.ts';
import type { Limit } from '../run.ts';
import { newToken } from '../token.ts';
import { Holder, writeHeld } from './holder.ts';
import { limitActor, type LimitProtocol } from './limit-actor.ts';
import type { WorkflowStore } from './pause-durability.ts';
import { hostPauses, type PauseStorage } from './pauses.ts';

/** One step's claim to a place. */
export interface Ticket {
  readonly limit: string;
  /** Names it, and is its place in the queue. */
  readonly turn: string;
  /** From when on the step may begin, on the monotonic clock; undefined when it has to queue. Never rejects. */
  take(): Promise<number | undefined>;
  /** `take` waits no longer. */
  withdraw(): void;
  began(): void;
  /** Once, whatever has become of it. */
  give(): void;
}

const searchMs = 5_000;
/** So many pages of each workflow are looked at each time; the next time goes on from there. */
const pagesMax = 10;
const takeMs = 5_000;
/** For so long after a limit has sent a step to its queue, further steps go there without asking. */
const fullMs = 250;

/** An invited step that has not asked to start after this long is reported as waiting. Short waits keep their places, and so their order. */
const waitingMs = 200;

/** An invited step that has not yet asked to start. */
interface Invitation {
  readonly sinceMs: number;
  /** The limit has heard that the step waits, and may have parked it. */
  isReported: boolean;
}

const hex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');

/** The limit answers a parked step only when it has a place for it, which takes as long as the steps that hold the places. */
async function untilAnswered<T>(ask: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      if (!isActorError(error, 'ACTOR_ASK_TIMEOUT')) throw error;
    }
  }
}

export class Places {
  readonly #cluster: ClusterManager;
  readonly #limits: EntityHandle<typeof LimitProtocol>;
  /** By limit, the turns. No set is empty. */
  readonly #held = new Map<string, Set<string>>();
  /** The key is the turn of the step. */
  readonly #invitations = new Map<string, Invitation>();
  /** By workflow, the name of the limit from which the search goes on. */
  readonly #searches = new Map<string, string>();
  /** The limits that are taken to be full. */
  readonly #full = new Set<string>();
  readonly #stores: WorkflowStore[] = [];
  readonly #token: string;
  #turns = 0;
  #isSearching = false;

  constructor(cluster: ClusterManager) {
    this.#cluster = cluster;
    this.#token = newToken(cluster.system.runtime, 4);
    const holder = actor(Holder, {
      onStart: (ctx) => void ctx.every(searchMs, () => void this.#search(ctx.log)),
      on: { held: (_, limit) => this.#report(limit), stores: () => [...this.#stores] },
    });
    cluster.registerActor(holder, { name: Holder.name });
    this.#limits = cluster.entities(limitActor(cluster), { shards: 16, passivateAfterMs: 30_000 });
  }

  /** Records the storage of a workflow. That of the first workflow also gets the list of paused limits. */
  addStorage(workflow: string, storage: PauseStorage): void {
    if (this.#stores.length === 0) hostPauses(this.#cluster, storage);
    this.#stores.push({ workflow, durability: this.#cluster.durabilityOf(storage.store) });
  }

  /** The runs of that workflow may queue. */
  watch(workflow: string): void {
    this.#searches.set(workflow, '');
  }

  /** This node, where it holds that place. */
  holder(limit: string, turn: string): string | undefined {
    return this.#held.get(limit)?.has(turn) === true ? this.#cluster.self().nodeId : undefined;
  }

  /** The row of a run has that turn now. */
  queued(workflow: string, limit: string, turn: string): void {
    this.#tell(limit)?.queued({ workflow, turn });
  }

  /** A turn in the queue of a limit that was full a moment ago. So a step that will have to queue does so with the write that leads to it. */
  turnIfFull(limit: string, priority: number): string | undefined {
    return this.#full.has(limit) ? this.#newTurn(priority) : undefined;
  }

  /** @param invited - the turn with which the step has queued */
  ticket({ name: limit, atOnce, perSecond }: Limit, priority: number, invited: string | undefined): Ticket {
    const cluster = this.#cluster;
    const turn = invited ?? this.#newTurn(priority);
    const isInvited = invited !== undefined;
    // An invited step has its place already. Another one can't have any before it asks.
    const hold = (): void =>
      void this.#held.set(limit, (this.#held.get(limit) ?? new Set<string>()).add(turn));
    const release = (): boolean => {
      this.#invitations.delete(turn);
      const turns = this.#held.get(limit);
      const was = turns?.delete(turn) === true;
      if (turns?.size === 0) this.#held.delete(limit);
      return was;
    };
    const invitation = { sinceMs: cluster.system.runtime.monotonicMs(), isReported: false };
    if (isInvited) {
      hold();
      this.#invitations.set(turn, invitation);
    }
    const asking = new AbortController();
    return {
      limit,
      turn,
      take: async () => {
        try {
          hold();
          this.#invitations.delete(turn);
          const request = { turn, node: cluster.self().nodeId, terms: { atOnce, perSecond }, isInvited };
          const ask = (): Promise<number | undefined> =>
            this.#limits.get(limit).ask.take(request, { timeoutMs: takeMs, signal: asking.signal });
          const waitMs = await (invitation.isReported ? untilAnswered(ask) : ask());
          if (waitMs !== undefined) return cluster.system.runtime.monotonicMs() + waitMs;
          release();
          this.#noteFull(limit);
        } catch {
          // It may have a place, which it gives back.
        }
        return undefined;
      },
      withdraw: () => asking.abort(),
      began: () => void (perSecond !== undefined && this.#tell(limit)?.began(turn)),
      give: () => void (release() && this.#tell(limit)?.give(turn)),
    };
  }

  #report(limit: string): readonly string[] {
    const held = [...(this.#held.get(limit) ?? [])];
    const nowMs = this.#cluster.system.runtime.monotonicMs();
    const waiting = held.filter((turn) => {
      const invitation = this.#invitations.get(turn);
      return invitation !== undefined && (invitation.isReported ||= nowMs - invitation.sinceMs >= waitingMs);
    });
    return writeHeld({ held, waiting });
  }

  /** A node that leaves would wait for its messages, for which the last node finds nobody. Audits and searches make up for them. */
  #tell(limit: string): ActorRef<typeof LimitProtocol>['tell'] | undefined {
    return this.#cluster.status() === 'running' ? this.#limits.get(limit).tell : undefined;
  }

  #noteFull(limit: string): void {
    if (this.#full.has(limit)) return;
    this.#full.add(limit);
    this.#cluster.system.runtime.after(fullMs, () => this.#full.delete(limit));
  }

  /** A higher priority first, then the earlier one. */
  #newTurn(priority: number): string {
    this.#turns = (this.#turns + 1) % 2 ** 32;
    const nowMs = Math.max(0, Math.floor(this.#cluster.system.runtime.wallMs()));
    return `${hex(priorityMax - priority, 3)}${hex(nowMs, 12)}${hex(this.#turns, 8)}${this.#token}`;
  }

  async #search(log: Logger): Promise<void> {
    if (this.#isSearching || this.#cluster.status() !== 'running') return;
    this.#isSearching = true;
    for (const workflow of this.#searches.keys()) {
      await this.#searchIn(workflow).catch((error: unknown) =>
        log.debug({ err: error, workflow }, 'the queues of a workflow can’t be read now'),
      );
    }
    this.#isSearching = false;
  }

  /** Each page begins after the last limit of the one before, however long its queue is. */
  async #searchIn(workflow: string): Promise<void> {
    const runs = Directory.of(this.#cluster).runs(workflow);
    for (let pages = 0; pages < pagesMax; pages += 1) {
      const { items, next } = await runs.find({
        where: { limit: { from: this.#searches.get(workflow) ?? '' } },
        allowIncomplete: true,
      });
      const names = [...new Set(items.flatMap(({ limit }) => limit ?? []))];
      for (const name of names) this.#tell(name)?.queued({ workflow });
      this.#searches.set(workflow, next === undefined ? '' : `${names.at(-1)}\u0001`);
      if (next === undefined) return;
    }
  }
}
