// What the nodes and the browsers of one run share: the simulated world, and the models that record what they do.
import type { Simulation } from '@actor/core/testkit';
import type { SimulatedProcess } from '@actor/testkit';
import type { Internet } from '../internet.ts';
import type { CallModel } from './call-model.ts';
import type { Scenario } from './scenario.ts';
import type { TopicModel } from './topic-model.ts';

export interface Shared {
  readonly simulation: Simulation;
  readonly scenario: Scenario;
  readonly internet: Internet;
  /** The processes that have joined the cluster, including those that have died since. */
  readonly processes: Set<SimulatedProcess>;
  readonly calls: CallModel;
  readonly topics: TopicModel;
  /** Nothing is published on the quiet topic after this time. */
  readonly quietFromMs: number;
}
