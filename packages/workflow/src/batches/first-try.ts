// A run inside its batch. It gets as far as the first try of its first step, which is all that most jobs need.

import type { Logger } from '@actor/core';
import { Course } from '../history/course.ts';
import { apply, type Change, type History, historyOf, type Round } from '../history/history.ts';
import { Execution, type Owner } from '../runs/execution.ts';
import type { Host } from '../runs/site.ts';

export interface FirstTryOptions {
  readonly host: Host;
  readonly log: Logger;
  readonly id: string;
  readonly round: Round;
  /** Its step has begun. */
  readonly began: (priority: number) => void;
}

export class FirstTry implements Owner {
  readonly host: Host;
  readonly journal: { readonly history: History };
  /** The batch tries a run in one life only, and counts that when it hands the run over. */
  readonly isCounted = true;
  readonly began: (priority: number) => void;
  isWithdrawn = false;
  readonly #options: FirstTryOptions;
  readonly #changes: Change[] = [];
  readonly #course: Course;
  #execution: Execution | undefined;

  /** The function begins to run. */
  constructor(options: FirstTryOptions) {
    const { host, id, round } = options;
    const history = historyOf(round, [], round.beganMs);
    this.#options = options;
    this.host = host;
    this.journal = { history };
    this.began = options.began;
    const change = (one: Change): void => {
      apply(history, one);
      this.#changes.push(one);
    };
    const { workflow, site: stage } = host;
    this.#course = new Course({ workflow, id, round, history, stage, change, changed() {} });
  }

  get id(): string {
    return this.#options.id;
  }

  get log(): Logger {
    return this.#options.log.child({ run: this.#options.id });
  }

  /** The name of its step, while that is under way. */
  get running(): string | undefined {
    return this.#course.running;
  }

  count(): void {}

  /** What has led to the step is the input, which the batch has kept. */
  async kept(): Promise<void> {}

  /** What has to be kept of the run. Where that doesn't end it, it goes on in its own entity, which replays the function. */
  async run(): Promise<readonly Change[]> {
    const { site } = this.host;
    const course = this.#course;
    await this.#reacted();
    if (course.advance(site.nowMs) || this.isWithdrawn) return [];
    const [task, other] = course.begin(site.nowMs);
    if (task === undefined) return this.#ending([]);
    if (other !== undefined || task.kind !== 'step' || task.work.limit !== undefined) return [];
    await (this.#execution = new Execution(this, course, task)).run();
    course.takeOutcome();
    const outcome = [...this.#changes];
    await this.#reacted();
    // One that is to leave stays open, so that the next life of the batch hands it over if this one can't.
    return this.isWithdrawn || course.advance(site.nowMs) ? outcome : this.#ending(outcome);
  }

  /** Its step doesn't begin any more. One that has begun goes on. */
  withdraw(): void {
    this.isWithdrawn = true;
    this.#execution?.withdraw();
  }

  /** Its step is asked to end. The outcome is still kept, and the entity of the run undoes it. */
  abort(reason: unknown): void {
    this.withdraw();
    this.#execution?.abort(reason);
  }

  /** Nobody needs its outcome. */
  drop(reason: unknown): void {
    this.withdraw();
    this.#execution?.drop(reason);
  }

  #reacted(): Promise<void> {
    return new Promise((resolve) => this.host.site.afterFunctions(resolve));
  }

  #ending(changes: readonly Change[]): readonly Change[] {
    const atMs = this.host.site.nowMs;
    const summary = this.#course.summary(atMs);
    return summary.state === 'done' ? [...changes, { is: 'summary', summary, atMs }] : changes;
  }
}
