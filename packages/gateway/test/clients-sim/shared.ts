// The state that the nodes and browsers of one run share: the simulation, and the models that record their
// behaviour.
import type { Simulation } from '@actor/core/testkit';
import type { SimulatedProcess } from '@actor/testkit';
import type { Internet } from '../internet.ts';
import type { CallModel } from './call-model.ts';
import type { IdentityProvider } from './identity-provider.ts';
import type { Scenario } from './scenario.ts';
import type { TopicModel } from './topic-model.ts';

export interface Shared {
  readonly simulation: Simulation;
  readonly scenario: Scenario;
  readonly internet: Internet;
  /** The processes that have joined the cluster, including those that have died since. */
  readonly processes: Set<SimulatedProcess>;
  readonly calls: CallModel;
  readonly provider: IdentityProvider;
  readonly topics: TopicModel;
  /** The time after which nothing is published on the quiet topic. */
  readonly quietFromMs: number;
}
