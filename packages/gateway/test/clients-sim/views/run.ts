// Runs the view simulation for one seed: three nodes with gateways, pages and HTTP clients that watch documents, and
// the faults of a scenario.
import { type Interceptor, isActorError } from '@actor/core';
import { fileStorage, raft } from '@actor/raft';
import { type CalmCluster, simulate, type SimulatedProcess } from '@actor/testkit';
import { findLeaks } from '../gateways.ts';
import { openMs } from '../scenario.ts';
import { remainingAfter, throwIfViolated } from '../violations.ts';
import { AccountPage } from './account-page.ts';
import { Document, documentIds, type Query } from './contract.ts';
import type { Counts } from './findings.ts';
import { HttpWatcher } from './http-watcher.ts';
import { JobPage } from './job-page.ts';
import { LateJoiner } from './late-joiner.ts';
import { Page } from './page.ts';
import { PresenceTabs } from './presence-tabs.ts';
import type { Reader } from './reader.ts';
import { createViewScenario } from './scenario.ts';
import { serve } from './server.ts';
import { bannedUser, Shared } from './shared.ts';
import { disturbSockets } from './socket-faults.ts';
import type { FeaturePages, Watcher } from './watch.ts';

/** The time within which a client detects a stalled socket, reconnects and receives its views. */
const settleMs = 10_000;
const crowdSize = 100;
const tagTenant: Interceptor = { send: ({ headers }, next) => next({ ...headers, tenant: 'shop' }) };

/**
 * Runs one seed, and adds what it has exercised to `counts`. Rejects with the violated rules, the faults, and the
 * command that reproduces the run.
 */
export async function runViewSeed(seed: number, counts: Counts): Promise<void> {
  const scenario = createViewScenario(seed);
  const consensus = raft({ storage: fileStorage({ dir: 'data', segmentBytes: 65_536 }) });
  let run!: Run;
  const { stats } = await simulate({
    seed,
    replayCommand: `SEED=${seed} pnpm test:nightly files clients.sim -t views`,
    faults: { faults: scenario.faults },
    durationMs: scenario.calmMs + 17_000,
    config: {
      // Shorter intervals would spend most of the run on heartbeats.
      heartbeatIntervalMs: 500,
      electionTimeoutMs: 1_500,
      ...(scenario.hasRaft ? { consensus } : { enableConsensus: false }),
      ...(scenario.hasInterceptors && { interceptors: [tagTenant] }),
    },
    outside: (simulation) => void (run = new Run(new Shared(simulation, scenario, counts))),
    workload: (process) => run.serve(process),
    check: (calm) => run.check(calm),
  });
  const { findings, database } = run.shared;
  for (const kind of ['crash', 'leave', 'partition', 'pause'] as const)
    findings.count(kind, stats.faultsByKind[kind] ?? 0);
  findings.count('lost database reply', database.lostReplyCount);
  findings.count('late database write', database.appliedLateCount);
  if (!scenario.hasRaft) findings.count('seed without consensus');
  if (scenario.load === 'large') findings.count('seed with a large state');
  if (scenario.load === 'crowd') findings.count('seed with a crowd');
}

class Run {
  readonly shared: Shared;
  readonly #watchers: Watcher[] = [];
  readonly #writers: Page[] = [];
  readonly #featurePages: FeaturePages[] = [];
  #accountPage: AccountPage | undefined;

  constructor(shared: Shared) {
    this.shared = shared;
    shared.simulation.after(openMs, () => {
      this.#openPages();
      disturbSockets(shared);
    });
  }

  async serve(process: SimulatedProcess): Promise<void> {
    const watcher = await serve(process, this.shared, () => this.#accountPage);
    this.#watchers.push(watcher);
  }

  async check({ cluster }: CalmCluster): Promise<void> {
    const { simulation, internet, findings, scenario } = this.shared;
    await this.#checkReadersCatchUp('convergence', settleMs);
    const outdated = await remainingAfter(simulation, settleMs, () =>
      this.#featurePages.flatMap((pages) => pages.findOutdated()),
    );
    // The remaining checks need a quiet system.
    throwIfViolated([...findings.violations, ...outdated], scenario.kind);
    await this.#checkNoQueueing(cluster);
    await this.#checkViewsStayLive();
    for (const one of [...this.#watchers, ...this.#featurePages]) void one.close();
    throwIfViolated([...(await findLeaks(internet)), ...findings.violations], scenario.kind);
  }

  get #readers(): Reader[] {
    return this.#watchers.flatMap(({ readers }) => readers);
  }

  #openPages(): void {
    const { shared } = this;
    const { load, hasPresence, hasWorkflow } = shared.scenario;
    const all: Query = { view: 'all' };
    const last = (count: number): Query => ({ view: 'last', count });
    const mine = (subject: string): Query => ({ view: 'mine', subject });
    this.#writers.push(
      new Page(shared, 'ada-tab-1', 'ada', [all, mine('ada')]),
      new Page(shared, 'ada-tab-2', 'ada', [last(3), mine('ada')]),
      new Page(shared, 'bob-tab', 'bob', [all, last(5), mine('bob')]),
    );
    for (const page of this.#writers) page.work(load === 'large' ? 1_500 : 400);
    // No reload hides a watch of these pages that never recovers.
    const [kiosk, laptop] = ['kiosk', 'laptop'].map(
      (name) => new Page(shared, name, 'ada', [all, last(3), mine('ada'), { view: 'recent' }]),
    ) as [Page, Page];
    laptop.planOutage();
    const joiner = new LateJoiner(shared);
    shared.onAcknowledged = () => joiner.onAcknowledged();
    this.#watchers.push(
      ...this.#writers,
      kiosk,
      laptop,
      joiner,
      new Page(shared, 'eve-tab', bannedUser, [last(3)]),
      new HttpWatcher(shared, 'bob-http', 'bob', mine('bob')),
      new HttpWatcher(shared, 'cy-http', 'cy', last(3)),
      new HttpWatcher(shared, 'eve-http', bannedUser, last(5)),
    );
    if (load !== 'large') this.#watchers.push(new HttpWatcher(shared, 'di-http', 'di', all));
    this.#featurePages.push((this.#accountPage = new AccountPage(shared)));
    if (hasPresence) this.#featurePages.push(new PresenceTabs(shared));
    if (hasWorkflow) this.#featurePages.push(new JobPage(shared, 1), new JobPage(shared, 2));
    for (let at = 0; load === 'crowd' && at < crowdSize; at += 1)
      this.#watchers.push(new Page(shared, `guest-${at}`, `guest${at}`, [last(3 + (at % 3))]));
  }

  async #checkReadersCatchUp(rule: 'convergence' | 'queueing', waitMaxMs: number): Promise<void> {
    await remainingAfter(this.shared.simulation, waitMaxMs, () =>
      this.#readers.filter(({ isCurrent }) => !isCurrent).map(({ description }) => description),
    );
    for (const reader of this.#readers) reader.checkCurrent(`${rule} (${reader.options.kind})`);
  }

  /** Starts all watches again and reads their views, while a handler blocks the mailbox with an unsaved change. */
  async #checkNoQueueing(cluster: CalmCluster['cluster']): Promise<void> {
    const { findings } = this.shared;
    this.shared.whileBlocked = async () => {
      for (const watcher of this.#watchers) watcher.restart();
      for (const watcher of this.#watchers) {
        const [reader] = watcher.readers;
        if (reader === undefined || reader.options.user === bannedUser) continue;
        void watcher.readAll?.().then((hasRead) => {
          findings.check(
            `queueing (${reader.options.kind})`,
            hasRead,
            () => `${reader.description} was not read`,
          );
        });
      }
      await this.#checkReadersCatchUp('queueing', 4_000);
    };
    const document = cluster.entities(Document).get(documentIds[0]);
    await document.ask
      .block(this.shared.newLine('draft', 'server'), { timeoutMs: 10_000 })
      .catch((error: unknown) => {
        if (!isActorError(error, 'ACTOR_REFUSED')) throw error;
      });
  }

  /** Without faults, a view must show its page's write at the reply. Being stale would also satisfy `own-write`. */
  async #checkViewsStayLive(): Promise<void> {
    // The newest line may be a poison, and a failed watch takes a while to recover.
    await this.#writers[0]?.write('save');
    await this.#checkReadersCatchUp('convergence', settleMs);
    for (const page of this.#writers) {
      await page.write('save');
      for (const reader of page.readers) reader.checkCurrent('own-write');
    }
  }
}
