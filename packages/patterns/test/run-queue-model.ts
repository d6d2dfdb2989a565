// A random workload for `oneAtATime` or `debounce`, and the model that its runs must match.
import type { ClusterManager } from '@actor/cluster';
import { ask, durable, isActorError, protocol, reliable, tell } from '@actor/core';
import type { RandomStream } from '@actor/core/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect } from 'vitest';
import { debounce, oneAtATime } from '../src/index.ts';
import type { Faults } from './faults.ts';
import { fewShards, failSometimes, retryStuckRuns, WorkLog } from './work-log.ts';

type Input = { key: string; index: number };
/** What the sender knows of an input. An entity doesn't learn its run. Its input's place in a debounce is set when it sends. */
type Sent = Input & { sender: string; sentMs: number; storedMs?: number; runId?: string; isOptional?: true };

const [waitingMax, waitMs, waitMaxMs] = [4, 1_500, 4_000];
const isEntity = ({ sender }: Sent): boolean => sender.startsWith('entity');
const precedes = (a: Sent, b: Sent): boolean =>
  a.sender === b.sender ? a.index < b.index : (a.storedMs ?? Infinity) < b.sentMs;

export function runQueueModel(kind: 'fifo' | 'debounce', random: RandomStream) {
  const Job = protocol(`${kind}-job`, { run: ask<Input>() });
  const options = { workflow: Job, by: ({ key }: Input) => key };
  const Queue =
    kind === 'fifo'
      ? oneAtATime(kind, { ...options, waitingMax })
      : debounce(kind, { ...options, waitMs, waitMaxMs });
  const log = new WorkLog<Input & { startMs: number }>(random);
  const sent: Sent[] = [];
  const [refused, cancelled] = [new Set<number>(), new Set<string | undefined>()];
  /** For each run that has left its queue after a cancellation, the length of the log at that time. */
  const goneAt = new Map<string, number>();

  const job = workflow(Job, (run, input) => log.work(run, { ...input, startMs: run.now() }));
  const sender = durable(
    protocol(`${kind}-sender`, {
      send: tell<Input>(),
      post: ask<Input>(),
    }),
    {
      on: {
        post: (ctx, input): void =>
          ctx
            .outbox(protocol(`${kind}-sender`, { send: tell<Input>() }), `relay-${ctx.entityId}`)
            .tell.send(input),
        send(ctx, input) {
          Queue.add(ctx, input);
          if (kind === 'debounce')
            Object.assign(sent[input.index] as Sent, { sentMs: ctx.now(), storedMs: ctx.now() + 1 });
          failSometimes(random);
        },
      },
    },
  );
  const adder = workflow(protocol(`${kind}-adder`, { run: ask<Input, string>() }), (run, input) =>
    Queue.add(run, input),
  );
  const host = (cluster: ClusterManager) => ({
    adders: workflows(cluster, adder, fewShards),
    queue: Queue.host(cluster, fewShards),
    runs: workflows(cluster, job, fewShards),
    senders: cluster.entities(sender, fewShards),
  });
  type Sim = Omit<Faults<ReturnType<typeof host>>, 'deploy'>;

  async function send({ call, now }: Sim, key: string, name: string): Promise<void> {
    const input = { key, index: sent.length };
    const record: Sent = { ...input, sender: name, sentMs: now() };
    sent.push(record);
    if (isEntity(record))
      return call((app, id) => reliable(app.senders.get(`${name}-${key}`)).ask.post(input, { key: id }));
    try {
      record.runId = await call((app, id) =>
        name === 'run'
          ? app.adders.get(id).run(input, { timeoutMs: Infinity })
          : app.queue.add(input, { key: id }),
      );
      record.storedMs = now();
    } catch (error) {
      if (kind !== 'fifo' || name === 'run' || !isActorError(error, 'ACTOR_MAILBOX_FULL')) throw error;
      refused.add(input.index);
    }
  }

  const statusOf = ({ call }: Sim, key: string) =>
    call((app) => app.queue.status(key).get({ timeoutMs: 120_000 }));

  async function interfere(sim: Sim, key: string): Promise<void> {
    const { runId } = random.pick(sent.filter((one) => one.key === key).slice(-3));
    if (random.chance(0.1)) {
      await sim.call((app, id) => app.queue.clear(key, { key: id }));
      for (const one of sent) if (one.key === key) one.isOptional = true;
    } else if (runId !== undefined) {
      cancelled.add(runId);
      await sim.call((app, id) => app.queue.cancel(runId, { key: id }));
      const status = await statusOf(sim, key);
      expect(status.waiting, 'the length').toBeLessThanOrEqual(kind === 'fifo' ? waitingMax : 1);
      if (status.runId !== runId) goneAt.set(runId, log.length);
    }
  }

  function check(key: string): void {
    const runs = log.spans().filter((span) => span.key === key);
    const inputs = sent.filter((one) => one.key === key && !refused.has(one.index));
    for (const [position, run] of runs.entries()) {
      const input = sent[run.index] as Sent;
      expect(inputs, 'only an accepted input runs').toContain(input);
      expect(run.runId, 'add() names the run').toBe(input.runId ?? run.runId);
      expect(run.hasLeft || run.isUndone, 'a run finishes or is undone').toBe(true);
      expect(run.last, 'a cancelled input never runs').toBeLessThan(goneAt.get(run.runId) ?? Infinity);
      for (const earlier of runs.slice(0, position)) {
        expect(earlier.last, 'runs do not overlap').toBeLessThan(run.first);
        expect(earlier.index, 'an input runs once').not.toBe(run.index);
        expect(precedes(input, sent[earlier.index] as Sent), 'runs are in order').toBe(false);
      }
      if (kind === 'fifo') continue;
      const merged = inputs.filter(({ runId }) => runId === run.runId);
      expect(
        merged.filter((one) => precedes(input, one)),
        'the newest input runs',
      ).toEqual([]);
      const previous = sent[runs[position - 1]?.index ?? -1];
      const mayBeMerged = inputs.filter((one) => isEntity(one) && !(previous && precedes(one, previous)));
      const sinceMs = Math.min(...[...merged, ...mayBeMerged].map(({ sentMs }) => sentMs));
      const dueMs = Math.min(input.sentMs + waitMs, sinceMs + waitMaxMs);
      expect(run.startMs, 'a run waits for a pause').toBeGreaterThanOrEqual(dueMs);
    }
    const hasRun = (one: Sent) =>
      runs.some((run) => {
        if (kind === 'fifo') return run.index === one.index;
        return isEntity(one) ? !precedes(sent[run.index] as Sent, one) : run.runId === one.runId;
      });
    const lost = inputs.filter((one) => !hasRun(one) && !one.isOptional && !cancelled.has(one.runId));
    expect(lost, 'no input is lost').toEqual([]);
  }

  async function useKey(sim: Sim, key: string): Promise<void> {
    // The model can't tell which inputs of entities the cancellation of a debounced run discards.
    const entities = key === 'b' ? ['entity-1', 'entity-2'] : [];
    const names = ['ada', 'bob', ...(kind === 'fifo' ? ['entity', 'run'] : entities)];
    const sending = Promise.all(
      names.map(async (name) => {
        for (let count = 0; count < (kind === 'fifo' ? 4 : 8); count++) {
          await send(sim, key, name);
          await sim.sleep(random.below(random.pick([500, 8_000])));
          // The other key is a bystander, which must get every run.
          if (key === 'a/1' && random.chance(0.3)) await interfere(sim, key);
        }
      }),
    );
    let isDelivered = false;
    await Promise.all([
      sending.then(() => sim.drainOutbox({ timeoutMs: 600_000 })).then(() => (isDelivered = true)),
      // A full queue takes no input while its run is stuck, so the retries can't wait for the senders.
      sim.until(async () => {
        await sim.call((app) => retryStuckRuns(app.runs));
        if (!isDelivered) return false;
        const { waiting, runId } = await statusOf(sim, key);
        return waiting === 0 && runId === undefined;
      }, 20_000),
    ]);
    check(key);
  }

  return { host, run: (sim: Sim) => Promise.all(['a/1', 'b'].map((key) => useKey(sim, key))) };
}
