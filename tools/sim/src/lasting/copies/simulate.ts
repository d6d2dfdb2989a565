// One seed of `pnpm sim lasting --copies`: a store fails over, restarts, is copied and is restored under load.
import { live, reliable } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { type Job, type Outcome, replayCommand } from '../../job.ts';
import { Deployment, frontNames, hostNames } from './deployment.ts';
import { Bystander, Journal, journalIds, type Traces } from './entities.ts';
import { eventNames, Events } from './events.ts';
import { type Call, checkCalls, checkTraces, type History } from './model.ts';

const eventsPerRun = 5;
const callsPerSecond = 6;
const callTimeoutMs = 5_000;
/** The time after the last call in which reminders, messages and runs must finish without any further call. */
const quietMs = 40_000;
const runMaxMs = 1_800_000;

export async function simulateCopies(job: Job): Promise<Outcome> {
  const run = new CopiesRun(job.seed);
  const { simulation, problems, drawn, history } = run;
  await simulation
    .settle(run.run(), { withinMs: runMaxMs })
    .catch((error: unknown) => problems.push(messageOf(error)));
  const lines = [
    `Seed ${job.seed} failed:`,
    ...problems.slice(0, 10),
    `To run it again: ${replayCommand(job)}`,
  ];
  const succeeded = history.calls.filter(({ error }) => error === undefined).length;
  return {
    job,
    traceHash: simulation.traceHash(),
    stats: {
      virtualMs: Math.round(simulation.nowMs),
      events: simulation.events,
      messages: 0,
      faults: drawn.length,
    },
    counts: {
      'acknowledged calls': succeeded,
      'calls that a failover or restore lost': run.lostCalls,
      ...Object.fromEntries(eventNames.map((name) => [name, drawn.filter((one) => one === name).length])),
    },
    expected: ['calls that a failover or restore lost', ...eventNames],
    summary: `Seed ${job.seed} ${problems.length === 0 ? 'passed' : 'FAILED'}: ${run.deployment.consensusKind}; ${drawn.join(', ')}`,
    failure: problems.length === 0 ? undefined : lines.join('\n  '),
    ...(job.isTold === true && { story: run.story }),
  };
}

class CopiesRun {
  readonly simulation: Simulation;
  readonly deployment: Deployment;
  readonly history: History = { calls: [], losses: [], outages: [], clusterOutages: [] };
  readonly drawn: string[] = [];
  readonly problems: string[] = [];
  readonly story: string[] = [];
  lostCalls = 0;
  readonly #watched = new Map<string, readonly number[]>();
  #isLoading = true;

  constructor(seed: number) {
    this.simulation = new Simulation({ seed });
    this.deployment = new Deployment(this.simulation, (line) => {
      this.#note(line);
      if (line.includes('this node has a copy') && this.drawn.at(-1) !== 'copy')
        this.problems.push(`a node with the right address was refused: ${line}`);
    });
  }

  async run(): Promise<void> {
    const { simulation, deployment, history, problems } = this;
    // The simulated consensus tables lose responses in their first seconds.
    await deployment.sleep(13_000);
    await Promise.all([...frontNames, ...hostNames].map((name) => deployment.start(name)));
    await deployment.waitUntilReady();
    await deployment.sleep(5_000);
    for (const id of journalIds.slice(0, 3)) void this.#watch(id);
    const loading = this.#load();
    const random = simulation.random('events');
    const events = new Events(deployment, history, random);
    while (this.drawn.length < eventsPerRun) {
      await deployment.sleep(3_000 + random.below(3_000));
      const name = random.pick([...eventNames, 'failover'] as const);
      this.drawn.push(name);
      this.#note(`event: ${name}`);
      await events[name]();
      await deployment.waitUntilReady();
    }
    const recoveredMs = Math.max(...[...history.outages, ...history.clusterOutages].map(({ toMs }) => toMs));
    await deployment.sleep(Math.max(0, recoveredMs - simulation.nowMs) + 5_000);
    this.#isLoading = false;
    await loading;
    await deployment.sleep(quietMs);

    const inMemory = await this.#readJournals();
    await events.deploy();
    const stored = await this.#readJournals();
    problems.push(...checkCalls(history, stored), ...checkTraces(inMemory));
    for (const [id, calls] of [
      ...this.#watched,
      ...[...inMemory].map(([key, one]) => [key, one.calls] as const),
    ])
      if (calls.join() !== stored.get(id)?.calls.join())
        problems.push(`journal ${id} shows other calls than it has stored`);
    this.lostCalls = history.calls.filter(
      ({ kind, target, reply }, id) =>
        kind === 'add' && reply !== undefined && !stored.get(target)?.calls.includes(id),
    ).length;
  }

  async #readJournals(): Promise<ReadonlyMap<string, Traces>> {
    const journals = this.deployment.node('f0').cluster.entities(Journal);
    const read = async (id: string) => [id, await reliable(journals.get(id)).ask.read()] as const;
    return new Map(await Promise.all(journalIds.map(read)));
  }

  async #watch(id: string): Promise<void> {
    try {
      for await (const calls of live(this.deployment.node('f1').cluster.entities(Journal).get(id)).calls())
        this.#watched.set(id, calls);
    } catch (error) {
      this.problems.push(`the watch of journal ${id} ended: ${messageOf(error)}`);
    }
  }

  async #load(): Promise<void> {
    const random = this.simulation.random('load');
    const pending: Promise<void>[] = [];
    while (this.#isLoading) {
      const kind = random.pick(['add', 'read', 'read', 'bystander'] as const);
      pending.push(this.#call(random.pick(frontNames), kind, random.pick(journalIds)));
      await this.deployment.sleep(random.exponential(1_000 / callsPerSecond));
    }
    await Promise.all(pending);
  }

  async #call(through: string, kind: Call['kind'], target: string): Promise<void> {
    const { cluster, runtime } = this.deployment.node(through);
    await new Promise<void>((resolve) => runtime.input(0, resolve));
    const call: Call = { kind, target, fromMs: this.simulation.nowMs, toMs: Infinity };
    const id = this.history.calls.push(call) - 1;
    const [journal, options] = [cluster.entities(Journal).get(target), { timeoutMs: callTimeoutMs }];
    try {
      // A reliable read would store its reply, and that write would reveal a failover.
      if (kind === 'read') call.reply = (await journal.ask.read(undefined, options)).calls;
      else
        call.reply = await reliable(
          kind === 'add' ? journal : cluster.entities(Bystander).get(target),
        ).ask.add(id, options);
    } catch (error) {
      call.error = messageOf(error);
    }
    call.toMs = this.simulation.nowMs;
  }

  #note(text: string): void {
    this.story.push(`${Math.round(this.simulation.nowMs)} ms: ${text}`);
  }
}
