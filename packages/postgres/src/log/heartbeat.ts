// Keeps this node and the database up to date with each other: again and again it follows the log, says that it lives, and leads where
// nobody does.

import { type ActorError, isActorError } from '@actor/core';
import { momentOf, pause, type PluginContext } from '@actor/core/plugin';

import type { ClusterStore } from './cluster-tables.ts';
import type { Group } from './group.ts';
import type { Candidate } from './leader-table.ts';
import type { Candidacy, Leadership } from './leadership.ts';
import type { Members } from './members.ts';
import type { News } from './news.ts';
import type { Pace } from './pace.ts';
import { unconfirmed } from './waiter.ts';

export interface HeartbeatOptions {
  readonly context: Pick<PluginContext, 'runtime' | 'logger'>;
  readonly leaders: ClusterStore['leaders'];
  readonly candidate: Omit<Candidate, 'leadsForMs'>;
  readonly pace: Pace;
  readonly leadership: Leadership;
  readonly members: Members;
  readonly news: News;
  /** The log that decides about the cluster. */
  readonly control: Group;
  readonly groups: () => Iterable<Group>;
}

export class Heartbeat {
  readonly #options: HeartbeatOptions;
  readonly #over = new AbortController();
  /** Aborts the pause until the next beat. */
  #pausing = new AbortController();
  #trouble: ActorError | undefined;
  #living: Promise<void> | undefined;

  constructor(options: HeartbeatOptions) {
    this.#options = options;
  }

  /** Why the database could not be asked when it was tried last. */
  get trouble(): ActorError | undefined {
    return this.#trouble;
  }

  start(): void {
    this.#living = this.#live();
  }

  /** Something has changed that this node should see at once. */
  hurry(): void {
    this.#pausing.abort();
  }

  /** The others count without this node, and one of them leads. */
  async leave(): Promise<void> {
    const { leadership, members, leaders, news } = this.#options;
    if (this.#living === undefined) return;
    const term = leadership.ownTerm;
    await members.leave();
    if (term !== undefined) await leaders.resign(this.#candidacy(), term);
    leadership.resign();
    news.tell('changed');
  }

  /** Leaves, as soon as what is under way has ended. */
  async stop(): Promise<void> {
    this.#over.abort();
    await this.#living;
    await this.leave();
  }

  /**
   * The first beat. After a restore it waits until the logs go on: a node that had started by then would refuse its first requests.
   * @throws {@link ActorError} as the database does.
   */
  async first(signal: AbortSignal): Promise<void> {
    const { context, control, pace } = this.#options;
    const { everyMs, pauseMs } = pace;
    const { runtime, logger } = context;
    const untilMs = runtime.monotonicMs() + 2 * pauseMs;
    for (let isTold = false; !signal.aborted; isTold = true) {
      try {
        return await this.#beat();
      } catch (error) {
        if (!control.replica.isPaused || runtime.monotonicMs() > untilMs) throw error;
      }
      if (!isTold)
        logger.info({ pauseMs }, 'the node starts when the leases from before the restore have ended');
      await pause(runtime, everyMs, signal);
    }
  }

  async #beat(): Promise<void> {
    const { control, groups, leadership, members, news } = this.#options;
    // Also tells that this node is there.
    news.tell('grown', '', control.replica.appliedIndex);
    await this.#lead();
    await control.look();
    await members.look();
    if (leadership.leader === undefined && members.mayLead) await this.#stand();
    for (const group of groups()) await group.look();
  }

  async #live(): Promise<void> {
    const { context, pace } = this.#options;
    const { runtime, logger } = context;
    while (!this.#over.signal.aborted) {
      this.#pausing = new AbortController();
      const sinceMs = runtime.monotonicMs();
      try {
        await this.#beat();
        this.#trouble = undefined;
      } catch (error) {
        if (this.#trouble === undefined && !this.#over.signal.aborted)
          logger.warn({ err: error }, 'this node can’t agree with the others for now');
        this.#trouble = isActorError(error) ? error : unconfirmed('PostgreSQL can’t be asked', 'none', error);
      }
      const { everyMs } = pace;
      // A leader whose statements take long has less time between them, so that it leads on.
      const restMs = Math.max(everyMs / 10, everyMs - (runtime.monotonicMs() - sinceMs));
      await pause(runtime, restMs, this.#over.signal, this.#pausing.signal);
    }
  }

  /** Goes on leading, where this node does. */
  async #lead(): Promise<void> {
    const { leadership, leaders, members } = this.#options;
    const candidate = this.#candidacy();
    const term = leadership.ownTerm;
    if (term === undefined) return;
    if (!members.mayLead) await leaders.resign(candidate, term);
    else if (await leaders.renew(candidate, term)) {
      leadership.lead(term, candidate);
      return;
    }
    leadership.resign();
  }

  #candidacy(): Candidate & Candidacy {
    const { candidate, pace, context } = this.#options;
    return { ...candidate, ...momentOf(context.runtime), leadsForMs: pace.leadsForMs };
  }

  async #stand(): Promise<void> {
    const { leadership, leaders, news } = this.#options;
    const candidate = this.#candidacy();
    const term = await leaders.stand(candidate, leadership.lapsed);
    if (term === undefined) return;
    leadership.lead(term, candidate);
    news.tell('changed');
  }
}
