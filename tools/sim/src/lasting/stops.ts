// The runs of `pnpm sim lasting` in which nodes stop gracefully while they lose their leader.
import type { Injection, Target } from './injection.ts';

const isolationMs = 3_000;
/** The default of `stopOnSignal`. */
const deadlineMs = 20_000;
/** The time in which every connected node learns of a committed command. */
const commitMs = 150;

/** Restarts one node after another. Each must have left the shard table when its stop ends, without an eviction. */
export function drawStops({ deployment, plan, random }: Target): Injection {
  const { network, simulation } = deployment;
  return {
    async hold() {
      for (const untilMs = simulation.nowMs + plan.faultMs; simulation.nowMs < untilMs;) {
        const [leader = ''] = deployment.leaders();
        const node = random.pick(deployment.nodes.filter(({ name }) => name !== leader));
        const [isReplaced, afterMs] = [random.chance(0.5), random.next() * 6];
        const loseLeader = (): void => {
          if (isReplaced) simulation.after(isolationMs, network.isolate(leader));
          else network.reset(node.name, leader);
        };
        const stop = async (): Promise<void> => {
          // A proposal can only be lost on a link that takes time.
          network.set({ delayMinMs: 1 }, { from: node.name });
          simulation.after(afterMs, loseLeader);
          await node.cluster.stop({ deadlineMs });
          network.set({ delayMinMs: 0 }, { from: node.name });
          await deployment.sleep(commitMs);
          const hasLeft = deployment.nodes.some(({ cluster }) =>
            cluster.inspect().ownership?.hosts.every(({ nodeId }) => nodeId !== node.name),
          );
          if (!hasLeft) throw new Error(`${node.name} has stopped without leaving the shard table.`);
        };
        await deployment.replace(node, { stop, downMs: isolationMs });
        await deployment.sleep(10_000);
      }
    },
  };
}
