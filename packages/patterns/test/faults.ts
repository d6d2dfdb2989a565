// Runs an application on three simulated nodes with a slow store, and crashes and deploys them at random.
import { isActorError, type StateStoreFactory } from '@actor/core';
import { RandomStream, type SimulatedRuntime } from '@actor/core/testkit';
import { sleepOn, type TestCluster, testCluster, type TestClusterOptions } from '@actor/testkit';

type Host<H> = TestClusterOptions<H>['host'];

export interface Faults<H> extends Pick<TestCluster<H>, 'now' | 'sleep' | 'skip' | 'drainOutbox'> {
  readonly random: RandomStream;
  /**
   * Makes one call on a running node, and again on another if that node ends first. So the call must be safe to repeat,
   * for example with `key`, which is the same in each attempt. Any other failure rejects.
   */
  readonly call: <T>(send: (app: H, key: string) => Promise<T>) => Promise<T>;
  /** Crashes one node, crashes all, or deploys, `count` times. Each follows a pause of up to `pauseMaxMs`. */
  readonly disrupt: (count: number, pauseMaxMs: number) => Promise<void>;
  /** Deploys other code, which the later deploys of `disrupt` keep. */
  readonly deploy: (host: Host<H>) => Promise<void>;
  /** Polls the condition, for up to 30 simulated minutes. */
  readonly until: (condition: () => boolean | Promise<boolean>, pollMs?: number) => Promise<void>;
}

/** Delays each write and its reply. Otherwise work takes no simulated time, and no fault can interrupt it. */
export function withSlowWrites<H>(host: Host<H>, delayMs: () => number): Host<H> {
  return (cluster, createStore) => {
    const delay = async (write: () => Promise<void>): Promise<void> => {
      await sleepOn(cluster, delayMs());
      await write();
      await sleepOn(cluster, delayMs());
    };
    const createSlowStore: StateStoreFactory = (context) => {
      const store = createStore(context);
      return {
        ...store,
        save: (...args) => delay(() => store.save(...args)),
        append: (...args) => delay(() => store.append(...args)),
        delete: (...args) => delay(() => store.delete(...args)),
      };
    };
    return host(cluster, createSlowStore);
  };
}

export function withFaults<H>(
  { writeMeanMs = 40, ...options }: TestClusterOptions<H> & { seed: number; writeMeanMs?: number },
  body: (faults: Faults<H>) => Promise<void>,
): Promise<void> {
  const random = new RandomStream(options.seed);
  const [writes, schedule] = [random.fork('writes'), random.fork('faults')];
  /** For each call in flight, a function that abandons it if its process has ended. */
  const pending = new Set<() => void>();
  let longestDelayMs = 0;
  function drawDelayMs(): number {
    const delayMs = Math.round(writes.exponential(writeMeanMs / 2));
    longestDelayMs = Math.max(longestDelayMs, delayMs);
    return delayMs;
  }
  const prepare = (host: Host<H>) =>
    withSlowWrites(async (cluster, store) => {
      for (const check of pending) check();
      return { app: await host(cluster, store), runtime: cluster.system.runtime as SimulatedRuntime };
    }, drawDelayMs);
  let host = prepare(options.host);

  return testCluster({ timeoutMs: 3_600_000, ...options, host }, (sim) => {
    let outage: Promise<void> | undefined;
    let calls = 0;

    async function call<T>(send: (app: H, key: string) => Promise<T>, key = `call-${++calls}`): Promise<T> {
      if (outage !== undefined) return outage.then(() => call(send, key));
      const { app, runtime } = sim.app;
      const outcome = await new Promise<{ reply: T } | undefined>((resolve, reject) => {
        const check = () => void (runtime.isDead && pending.delete(check) && resolve(undefined));
        pending.add(check);
        send(app, key)
          .then(
            (reply) => resolve({ reply }),
            (error: Error) =>
              isActorError(error, 'ACTOR_NODE_STOPPED') ? resolve(undefined) : reject(error),
          )
          .finally(() => pending.delete(check));
      });
      return outcome === undefined ? sim.sleep(10).then(() => call(send, key)) : outcome.reply;
    }

    const crashOne = () => sim.crash(`node-${1 + schedule.below(3)}`);
    const crashAll = () => (outage = sim.crash().then(() => (outage = undefined)));
    return body({
      ...sim,
      random,
      call: (send) => call(send),
      async drainOutbox(drainOptions) {
        await sim.drainOutbox(drainOptions);
        // The store has the last write, but a view shows it only once the delayed reply has reached the entity.
        await sim.sleep(longestDelayMs + 1);
      },
      async disrupt(count, pauseMaxMs) {
        for (let done = 0; done < count; done++) {
          await sim.sleep(schedule.below(pauseMaxMs));
          await schedule.pick([crashOne, crashOne, crashAll, () => sim.deploy(host)])();
        }
      },
      deploy: async (next) => void (await sim.deploy((host = prepare(next)))),
      async until(condition, pollMs = 1_000) {
        for (let waitedMs = 0; !(await condition()); waitedMs += pollMs) {
          if (waitedMs > 1_800_000) throw new Error(`This condition was never met: ${String(condition)}`);
          await sim.sleep(pollMs);
        }
      },
    });
  });
}

/** Maps the items, 500 at a time. */
export async function inBatches<T, R>(
  items: readonly T[],
  map: (item: T, at: number) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  for (let from = 0; from < items.length; from += 500)
    results.push(
      ...(await Promise.all(items.slice(from, from + 500).map((item, at) => map(item, from + at)))),
    );
  return results;
}
