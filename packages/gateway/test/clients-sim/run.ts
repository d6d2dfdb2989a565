// Runs the client simulation for one seed: three nodes with gateways, several browsers, and the faults of a
// scenario.
import type { Simulation } from '@actor/core/testkit';
import { fileStorage, raft } from '@actor/raft';
import { type CalmCluster, simulate, type SimulatedProcess } from '@actor/testkit';
import { Internet } from '../internet.ts';
import { Browser } from './browser.ts';
import { CallModel } from './call-model.ts';
import { findLeaks } from './gateways.ts';
import { IdentityProvider, staff } from './identity-provider.ts';
import { LogWriter } from './replicated-log.ts';
import { faultsUntilMs, openMs, pausedMsOf, type Scenario, createScenario } from './scenario.ts';
import { serve } from './server.ts';
import type { Shared } from './shared.ts';
import { StaffPage } from './staff-page.ts';
import { TopicModel } from './topic-model.ts';
import { remainingAfter, throwIfViolated } from './violations.ts';

/** The time within which a client detects a stalled socket, reconnects and retries its calls. */
const settleMs = 10_000;

/** Runs one seed. Rejects with the violated rules, the faults, and the command that reproduces the run. */
export async function runSeed(seed: number): Promise<void> {
  const scenario = createScenario(seed);
  const consensus = raft({ storage: fileStorage({ dir: 'data', segmentBytes: 65_536 }) });
  let run: Run;
  await simulate({
    seed,
    replayCommand: `SEED=${seed} pnpm test:nightly files clients.sim`,
    faults: { faults: scenario.faults },
    // Shorter intervals would spend most of the run on heartbeats.
    config: { heartbeatIntervalMs: 500, electionTimeoutMs: 1_500, ...(scenario.hasRaft && { consensus }) },
    outside: (simulation) => void (run = new Run(simulation, scenario)),
    workload: (process) => serve(process, run.shared),
    check: (calm) => run.check(calm),
  });
}

class Run {
  readonly shared: Shared;
  readonly #browsers: Browser[] = [];
  readonly #staffPages: StaffPage[] = [];
  readonly #writers: LogWriter[] = [];

  constructor(simulation: Simulation, scenario: Scenario) {
    const shared = (this.shared = {
      simulation,
      scenario,
      internet: new Internet(simulation),
      calls: new CallModel(simulation),
      provider: new IdentityProvider(simulation, scenario),
      topics: new TopicModel(simulation, pausedMsOf(scenario.faults)),
      processes: new Set<SimulatedProcess>(),
      quietFromMs: simulation.random('quiet').between(openMs + 2_000, faultsUntilMs + 1_000),
    });
    simulation.after(openMs, () => {
      this.#browsers.push(new Browser(shared, ['ada', 'bob']), new Browser(shared, ['cy', 'ada']));
      this.#staffPages.push(...staff.map((user) => new StaffPage(shared, user)));
      if (scenario.hasRaft) this.#writers.push(new LogWriter(shared, 'dan'), new LogWriter(shared, 'eve'));
      this.#disturb();
    });
  }

  async check({ cluster }: CalmCluster): Promise<void> {
    const { simulation, scenario, internet, calls, topics } = this.shared;
    const pages = [...this.#browsers.flatMap((browser) => browser.pages), ...this.#staffPages];
    for (const page of pages) page.probe();
    const violations = await remainingAfter(simulation, settleMs, async () => [
      ...calls.violations(),
      ...pages.flatMap((page) => [...page.violations()]),
      ...topics.violations(scenario.kind === 'calm'),
      ...(await Promise.all(this.#writers.map((writer) => writer.violations(cluster)))).flat(),
    ]);
    await Promise.all([...pages, ...this.#writers].map(({ client }) => client.close()));
    violations.push(...(await findLeaks(internet)));
    throwIfViolated(violations, scenario.kind);
  }

  /** Periodically disconnects or stalls random sockets, and varies the network delay. */
  #disturb(): void {
    const { simulation, scenario, internet } = this.shared;
    const random = simulation.random('internet');
    const stepMs = 200;
    const again = (): void => {
      internet.reset();
      const { open } = internet;
      if (simulation.nowMs < faultsUntilMs && open.length > 0 && random.chance(stepMs / scenario.cutEveryMs))
        random.pick(open)[random.chance(0.15) ? 'stall' : 'cut']();
      internet.delayMs = random.between(1, 40);
      simulation.after(stepMs, again);
    };
    again();
  }
}
