// One step on its way through this node. It begins only when all that has led to it is kept, and when it has its places: among the steps
// of the node, and in its limit. Until then it can be withdrawn, and nothing has happened.

import type { Logger, Timer } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { Course, Task } from '../history/course.ts';
import type { Wait } from '../history/history.ts';
import { pauseOf } from '../history/waits.ts';
import type { Ticket } from '../limits/places.ts';
import type { StepContext } from '../run.ts';
import { WorkflowError } from '../workflow-error.ts';
import type { Gate, Pass } from './gate.ts';
import type { Journal } from './journal.ts';
import type { Host } from './site.ts';
import { Try } from './try.ts';

/** What a step needs of its run. */
export interface Owner {
  readonly id: string;
  readonly host: Host;
  readonly journal: Pick<Journal, 'history'>;
  readonly log: Logger;
  /** This life counts in the history already. */
  readonly isCounted: boolean;
  count(): void;
  /** Resolves when all changes until now are kept. */
  kept(): Promise<void>;
  /** The step has begun. */
  began?(priority: number): void;
}

/** After so many lives in vain, a run is suspected of ending its process. */
export const suspectLives = 3;
const livesMax = 10;
/** A suspect that has run for so long lets the next one begin. */
const aloneMaxMs = 60_000;
/** Steps that wait in the memory of a node for their turn. Further ones sleep for a while. */
const waitingMax = 10_000;
const postponeMs = 30_000;

/** Few steps ask for their signal, and it takes long to make one. */
class Context implements StepContext {
  readonly key: string;
  readonly attempt: number;
  declare readonly signal: AbortSignal;
  readonly #controller: Pick<AbortController, 'signal'>;
  /** Not of the prototype, so that a copy by `...` has it too. */
  static readonly #signal: PropertyDescriptor = {
    enumerable: true,
    get(this: Context) {
      return this.#controller.signal;
    },
  };

  constructor(key: string, attempt: number, controller: Pick<AbortController, 'signal'>) {
    this.key = key;
    this.attempt = attempt;
    this.#controller = controller;
    Object.defineProperty(this, 'signal', Context.#signal);
  }
}

export class Execution {
  readonly #owner: Owner;
  readonly #course: Course;
  readonly #task: Task;
  readonly #ticket: Ticket | undefined;
  readonly #passes: Pass[] = [];
  #alone: Timer | undefined;
  #try: Try | undefined;
  #waitsFor: Partial<Wait> | undefined;
  #isWithdrawn = false;
  #isDropped = false;

  constructor(owner: Owner, course: Course, task: Task) {
    this.#owner = owner;
    this.#course = course;
    this.#task = task;
    const { limit, priority } = task.work;
    const wait = this.#wait;
    const turn = wait?.limit === limit?.name ? wait?.turn : undefined;
    this.#ticket = limit && owner.host.site.places.ticket(limit, priority, turn);
  }

  /** Whether the body of the step has been called. */
  get hasStarted(): boolean {
    return this.#try !== undefined;
  }

  /** Rejects when a write has failed. */
  async run(): Promise<void> {
    try {
      if ((await this.#prepare()) && this.#isWanted) await this.#perform();
      else this.#course.released(this.#task, this.#isWanted ? this.#waitsFor : undefined);
      // The next suspect may end the process, and would take this outcome with it.
      if (this.#alone !== undefined) await this.#owner.kept();
    } finally {
      this.#alone?.cancel();
      this.#ticket?.give();
      for (const pass of this.#passes) pass.leave();
    }
  }

  /** It does not begin any more. One that has begun goes on. */
  withdraw(): void {
    this.#isWithdrawn = true;
    if (this.#try !== undefined) return;
    this.#ticket?.withdraw();
    for (const pass of this.#passes) pass.leave();
  }

  /** The run is cancelled: its outcome is still kept. */
  abort(reason: unknown): void {
    if (this.#task.kind === 'undo') return;
    this.withdraw();
    this.#try?.abort(reason);
  }

  /** Nobody needs its outcome. */
  drop(reason: unknown): void {
    this.#isDropped = true;
    this.withdraw();
    this.#try?.giveUp(reason);
  }

  get #wait(): Wait | undefined {
    return this.#owner.journal.history.waits[this.#task.id];
  }

  get #isWanted(): boolean {
    return !this.#isWithdrawn && this.#course.wants(this.#task);
  }

  /** False when it can't begin now. */
  async #prepare(): Promise<boolean> {
    const owner = this.#owner;
    const { site, gate } = owner.host;
    const { runtime } = site;
    const { history } = owner.journal;
    if (gate.waiting >= waitingMax)
      return this.#putOff(pauseOf(postponeMs * (0.5 + runtime.random()), runtime.wallMs()));
    const isSuspect = this.#task.work.isOwn !== true && !owner.isCounted && history.lives >= suspectLives;
    await owner.kept();
    const alone = isSuspect ? this.#enter(site.suspects) : undefined;
    if (alone !== undefined) {
      await alone.entered;
      this.#alone = runtime.after(aloneMaxMs, () => alone.leave());
    }
    // What waits for a child takes no place: the child may need it.
    const entered = this.#task.work.isOwn === true ? undefined : this.#enter(gate)?.entered;
    if (entered !== undefined) await entered;
    const ticket = this.#ticket;
    if (!this.#isWanted) return false;
    const fromMs = ticket === undefined ? 0 : await ticket.take();
    if (fromMs === undefined) return this.#putOff({ limit: ticket?.limit, turn: ticket?.turn });
    if (!owner.isCounted && !(await this.#count())) return false;
    if (fromMs > 0 && fromMs > runtime.monotonicMs()) await pause(runtime, fromMs - runtime.monotonicMs());
    return true;
  }

  #enter(gate: Gate): Pass | undefined {
    const pass = this.#isWanted ? gate.enter(this.#task.work.priority) : undefined;
    if (pass !== undefined) this.#passes.push(pass);
    return pass;
  }

  #putOff(why: Partial<Wait>): false {
    this.#waitsFor = why;
    return false;
  }

  /** The life is kept before the step begins, which may end the process. False after the last one. */
  async #count(): Promise<boolean> {
    const owner = this.#owner;
    const step = this.#task.name;
    if (!this.#isWanted) return false;
    if (owner.journal.history.lives >= livesMax) {
      const why = `"${step}" was interrupted in ${livesMax} lives of the run: it may be what ends their process.`;
      this.#course.fault ??= { step, error: new WorkflowError('WORKFLOW_CRASHES', why) };
      return false;
    }
    owner.count();
    await owner.kept();
    return true;
  }

  async #perform(): Promise<void> {
    const { host, journal } = this.#owner;
    const { runtime, inStep, tries, tracing, stacks } = host.site;
    const { kind, name, work } = this.#task;
    const { key, timeoutMs } = work;
    const attempt = (this.#wait?.tries ?? 0) + 1;
    const { token = '', trace: headers } = journal.history.round ?? {};
    const step = {
      workflow: host.workflow.protocol.name,
      runId: this.#owner.id,
      kind,
      name,
      attempt,
      headers,
    };
    const start = (): Try =>
      new Try(runtime, { name, timeoutMs }, (controller) =>
        inStep.run(token, () => work.body(new Context(key, attempt, controller))),
      );
    this.#try = tracing.run(step, this.#owner, start);
    this.#ticket?.began();
    this.#owner.began?.(work.priority);
    if (work.isOwn !== true) tries.add(this);
    const outcome = await this.#try.outcome;
    tries.delete(this);
    if (this.#isDropped) return;
    if ('error' in outcome) stacks.remember({ token, step: name }, outcome.error);
    const retryMs = this.#course.finished(
      this.#task,
      outcome,
      Math.floor(runtime.wallMs()),
      runtime.random(),
    );
    if ('error' in outcome)
      this.#owner.log.warn({ err: outcome.error, step: name, attempt, retryMs }, 'a step has failed');
  }
}
