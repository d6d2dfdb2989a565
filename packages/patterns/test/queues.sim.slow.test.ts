// Checks the queues, the locks and the feeds against their models, on one cluster that crashes and is deployed.
import { type ClusterManager, defineApp } from '@actor/cluster';
import { isActorError } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import { test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { fairQueueModel } from './fair-queue-model.ts';
import { type Faults, withFaults } from './faults.ts';
import { feedModel } from './feed-model.ts';
import { mutexModel } from './mutex-model.ts';
import { runQueueModel } from './run-queue-model.ts';

interface Model {
  host(cluster: ClusterManager): unknown;
  run(sim: Omit<Faults<unknown>, 'deploy'>): Promise<unknown>;
}

/** A call whose own node has stopped stays pending, so that `call` repeats it on another node. */
function awaitNextNode(error: unknown): Promise<never> {
  if (isActorError(error, 'ACTOR_LINK_LOST') && error.details['reason'] === 'stopped')
    return new Promise(() => {});
  throw error;
}

test.each(seeds({ first: 1, count: 20, always: 1 }))(
  'queues, locks and feeds match their models with seed %i',
  (seed) => {
    const random = new RandomStream(seed).fork('models');
    const models: Model[] = [
      runQueueModel('fifo', random),
      runQueueModel('debounce', random),
      fairQueueModel(random),
      mutexModel(random),
      feedModel(4, random),
      feedModel(1_000, random),
    ];
    const host = defineApp((cluster) => models.map((model) => model.host(cluster)));
    return withFaults({ seed, host, expectedErrors: [/injected failure/, /is full/] }, async (sim) => {
      const workloads = models.map((model, index) =>
        model.run({
          ...sim,
          call: (send) => sim.call((apps, key) => send(apps[index], key).catch(awaitNextNode)),
        }),
      );
      await Promise.all([sim.disrupt(3, 12_000), ...workloads]);
    });
  },
);
