// The state that the nodes and pages of one run share.
import type { Simulation } from '@actor/core/testkit';
import { UnreliableDatabase } from '../../../../../tools/sim/src/transfers/unreliable-database.ts';
import { Internet, type SimulatedGateway } from '../../internet.ts';
import { faultsFromMs } from '../scenario.ts';
import type { Verb, Version } from './contract.ts';
import { type Counts, Findings } from './findings.ts';
import { OwnerModel } from './owner-model.ts';
import type { ViewScenario } from './scenario.ts';
import { StoreHistory } from './store-history.ts';

/** The user whom the gateways stop authorizing during the run. */
export const bannedUser = 'eve';

export class Shared {
  readonly simulation: Simulation;
  readonly scenario: ViewScenario;
  readonly internet: Internet;
  readonly findings: Findings;
  readonly owners: OwnerModel;
  readonly database: UnreliableDatabase;
  /** A text in each document's state, which gives it the size that the scenario asks for. */
  readonly filler: string;
  readonly bannedFromMs: number;
  /** The version of the protocol that each gateway exposes. */
  readonly exposedVersions = new Map<SimulatedGateway | undefined, Version>();
  /** Called by the `block` handler, which waits for the result. */
  whileBlocked: () => Promise<void> = () => Promise.resolve();
  /** Called when a handler's write has succeeded. */
  onAcknowledged = (): void => {};
  readonly #histories = new Map<string, StoreHistory>();
  #lineCount = 0;

  constructor(simulation: Simulation, scenario: ViewScenario, counts: Counts) {
    this.simulation = simulation;
    this.scenario = scenario;
    this.internet = new Internet(simulation);
    this.findings = new Findings(simulation, counts);
    this.owners = new OwnerModel(this.findings, scenario.hasRaft);
    const rates = { failure: 0.03, late: 0.015 };
    this.database = new UnreliableDatabase(
      simulation.runtime('database'),
      simulation.random('database'),
      rates,
    );
    this.filler = 'x'.repeat(scenario.load === 'large' ? 950_000 : 10);
    this.bannedFromMs = simulation.random('ban').between(faultsFromMs, scenario.calmMs - 3_000);
  }

  /** @param key - The entity's key in the store, such as `document/a`. */
  historyOf(key: string): StoreHistory {
    const history = this.#histories.get(key) ?? new StoreHistory(() => this.simulation.nowMs);
    this.#histories.set(key, history);
    return history;
  }

  newLine(verb: Verb, subject: string): string {
    return `<${verb} ${subject} ${(this.#lineCount += 1)}>`;
  }
}
