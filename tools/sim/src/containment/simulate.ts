// One seed of `pnpm sim containment`: healthy users run without a pause before, during and after some trouble.
import { isActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { type Job, type Outcome, replayCommand } from '../job.ts';
import { Deployment, workers } from './deployment.ts';
import { Traffic } from './traffic.ts';
import { troubles } from './troubles.ts';
import { checkDevices, type Observe, runUsers } from './users.ts';
import { type Excuse, type Failure, findHarmedUsers } from './verdict.ts';

const calmMs = 10_000;
/** How long a saturated entity or store may still fail calls after its overload: two timeouts. */
const drainMs = 10_000;
/** How long calls may fail after a crashed node is ready again. */
const failoverMs = 15_000;
const recoveryMs = 60_000;
const runMaxMs = 1_200_000;

export async function simulateContainment(job: Job): Promise<Outcome> {
  const run = new ContainmentRun(job.seed);
  const { simulation, problems, story, counts } = run;
  await simulation
    .settle(run.run(), { withinMs: runMaxMs })
    .catch((error: unknown) => problems.push(messageOf(error)));
  const lines = [`Seed ${job.seed} breaks containment:`, ...problems, ...story];
  return {
    job,
    traceHash: simulation.traceHash(),
    stats: { virtualMs: Math.round(simulation.nowMs), events: simulation.events, messages: 0, faults: 1 },
    counts,
    failure:
      problems.length === 0 ? undefined : [...lines, `To run it again: ${replayCommand(job)}`].join('\n  '),
    ...(job.isTold === true && { story }),
  };
}

class ContainmentRun {
  readonly simulation: Simulation;
  readonly problems: string[] = [];
  readonly story: string[] = [];
  readonly counts: Record<string, number> = {};
  readonly #failures: Failure[] = [];
  readonly #excuses: Excuse[] = [];
  readonly #names: readonly string[];
  readonly #crashes: boolean;
  readonly #deployment: Deployment;

  constructor(seed: number) {
    this.simulation = new Simulation({ seed });
    const random = this.simulation.random('plan');
    const names = Object.keys(troubles);
    // Consecutive seeds go through all troubles. Half of the seeds add a second one.
    const first = names[seed % names.length] ?? '';
    this.#names = [...new Set([first, random.chance(0.5) ? first : random.pick(names)])];
    this.#crashes = random.chance(0.25);
    const isReplicated = random.chance(0.3);
    this.#deployment = new Deployment(this.simulation, isReplicated);
    this.#note(isReplicated ? 'runs on replicatedState()' : 'runs on a database');
  }

  async run(): Promise<void> {
    const deployment = this.#deployment;
    const users = new Traffic(deployment, this.simulation.random('users'));
    const troublemaker = new Traffic(deployment, this.simulation.random('troublemaker'));
    const drawn = this.#names.flatMap((name) => troubles[name] ?? []);
    await deployment.start();
    await users.sleep(calmMs);
    const usesBoard = drawn.some(({ saturates }) => saturates === 'board');
    const running = runUsers(users, this.#observe, usesBoard);
    await users.sleep(calmMs);

    for (const name of this.#names) this.#note(`troubles: ${name}`);
    const startMs = this.#nowMs;
    const troubling = Promise.all(drawn.map((one) => this.#require(one.run(troublemaker))));
    const needsFix = drawn.some((one) => one.needsFix === true);
    // A fix comes so late that the backoff of a failing message has grown beyond `recoveryMs`.
    const forMs = needsFix ? users.random.between(160_000, 200_000) : users.random.between(25_000, 45_000);
    await Promise.all([users.sleep(forMs), this.#crashes && this.#crashWithin(users, forMs)]);
    troublemaker.stop();
    for (const { saturates: user, saturatesForMs = this.#nowMs - startMs } of drawn)
      if (user !== undefined)
        this.#excuses.push({ user, startMs, endMs: startMs + saturatesForMs + drainMs });
    await troubling;
    if (needsFix) await this.#deployFix();
    for (const one of drawn) await one.afterFix?.(troublemaker);
    this.#note('ends of trouble');

    await users.sleep(recoveryMs);
    for (const one of drawn) await this.#require(one.check?.(troublemaker));
    users.stop();
    await running;
    await users.sleep(calmMs);
    this.problems.push(...(await checkDevices(users)), ...findHarmedUsers(this.#failures, this.#excuses));
  }

  get #nowMs(): number {
    return Math.round(this.simulation.nowMs);
  }

  readonly #observe: Observe = async (user, operation) => {
    const startMs = this.#nowMs;
    try {
      await operation();
      this.#count('healthy operations that succeeded');
    } catch (cause) {
      const error = `${isActorError(cause) ? `${cause.code}: ` : ''}${messageOf(cause)}`;
      this.#failures.push({ user, startMs, endMs: this.#nowMs, error });
      this.#count('healthy operations that failed');
    }
  };

  async #crashWithin({ random, deployment }: Traffic, withinMs: number): Promise<void> {
    await new Promise<void>((resolve) => this.simulation.after(random.between(0, withinMs), resolve));
    const startMs = this.#nowMs;
    this.#note('crashes');
    await deployment.crash(random.pick(workers));
    this.#excuses.push({ user: 'all', startMs, endMs: this.#nowMs + failoverMs });
  }

  async #deployFix(): Promise<void> {
    const startMs = this.#nowMs;
    this.#note('deploys');
    await this.#deployment.deployFix();
    // The room has no idle time in which it could catch up with a move.
    this.#excuses.push({ user: 'room', startMs, endMs: this.#nowMs + drainMs });
  }

  async #require(work: Promise<unknown> | undefined): Promise<void> {
    await work?.catch((error: unknown) => this.problems.push(messageOf(error)));
  }

  #note(event: string): void {
    this.story.push(`${this.#nowMs} ms: ${event}`);
    this.#count(event);
  }

  #count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1;
  }
}
