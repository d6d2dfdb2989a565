// The runs of `pnpm sim lasting` in which work arrives at once for more entities than the nodes have memory for. All
// calls of `workload.ts` are bystanders.
import { reliable } from '@actor/core';
import { FolderModel, inTime, namesOf } from './folder-model.ts';
import { type Change, memoryOf } from './folders.ts';
import type { Injection, Target } from './injection.ts';
import { hasStoreGroup } from './plan.ts';

/** The folders of one node: many small ones, or as many large ones as load at a time. */
const shapes = [
  { count: 500, textBytes: 2_000 },
  { count: 100, textBytes: 20_000 },
  { count: 100, textBytes: 90_000 },
];
/** What may start above the limit in a second: a megabyte of small entities, or four large ones. */
const overdraftOf = (entityBytes: number): number => Math.max(1_000_000, 4 * entityBytes);
/** How long a folder stays loaded above the limit: for its handler, and until the next sweep. */
const overdraftSeconds = 2;
const messagesPerWriteMax = 500;
const remindAfterMs = 15_000;
const deliveredWithinMs = 180_000;

export function drawFanOut({ deployment, plan, random }: Target): Injection {
  const model = new FolderModel(deployment, random.fork('calls'));
  const way = random.pick(['outbox', 'outbox', 'reminders', 'calls'] as const);
  // Replicating the largest folders would take most of the run's processor time.
  const affordable = hasStoreGroup(plan.backend) ? shapes.slice(0, -1) : shapes;
  const [{ count, textBytes }, waitMs] = [random.pick(affordable), random.pick([0, 50, 500])];
  const names = namesOf('f', plan.nodes * count);
  const { effects, simulation } = deployment;
  const { entitiesMaxBytes = Infinity } = plan;

  async function send(changes: readonly Change[]): Promise<void> {
    if (way === 'calls') await Promise.all(changes.map((change) => model.store(change)));
    else if (way === 'reminders') {
      const dueMs = simulation.nowMs + remindAfterMs;
      await model.forEach(changes, (change) => {
        const planned = { change, afterMs: Math.max(0, Math.round(dueMs - simulation.nowMs)) };
        const options = { ...inTime, key: `${change.id}` };
        return model.retry(({ folders }) => reliable(folders.get(change.folder)).ask.plan(planned, options));
      });
    } else
      for (let at = 0; at < changes.length; at += messagesPerWriteMax) {
        const part = changes.slice(at, at + messagesPerWriteMax);
        const options = { ...inTime, key: `${part[0]?.id}` };
        await model.retry(({ folders }) => reliable(folders.get('sender')).ask.send(part, options));
      }
  }

  async function fanOut(): Promise<void> {
    const changes = names.map((name) => model.expect(name, 0, waitMs));
    const untilMs = simulation.nowMs + deliveredWithinMs;
    await send(changes);
    const countWaiting = (): number => changes.filter(({ id }) => !effects.attemptsMs.has(id)).length;
    while (countWaiting() > 0 && simulation.nowMs < untilMs) await deployment.sleep(1_000);
    if (countWaiting() > 0)
      model.report('a fan-out ends', `${countWaiting()} of ${changes.length} changes are still waiting`);
  }

  return {
    severity: `${way} to ${names.length} entities of ${textBytes} bytes that wait for ${waitMs} ms, within ${entitiesMaxBytes} bytes`,
    async hold() {
      await model.forEach(names, (name) => model.store(model.expect(name, textBytes)));
      const deployAfterMs = (way === 'reminders' ? remindAfterMs : 0) - 6_000 + random.below(3_000);
      await Promise.all([
        fanOut(),
        plan.hasDeploy && deployment.sleep(Math.max(0, deployAfterMs)).then(() => deployment.deploy()),
      ]);
    },
    async check() {
      const maxBytes =
        entitiesMaxBytes + memoryOf(textBytes) + overdraftSeconds * overdraftOf(memoryOf(textBytes));
      if (effects.peakBytes > maxBytes)
        model.report('memory is bounded', `a node held ${effects.peakBytes} bytes, above ${maxBytes}`);
      await model.checkFolders();
      return model.problems;
    },
  };
}
