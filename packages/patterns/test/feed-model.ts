// A random workload for `feed`, and the model that its readers must match: one numbered list of values.
import type { ClusterManager } from '@actor/cluster';
import { ask, durable, isRefusal, protocol, reliable, tell } from '@actor/core';
import type { RandomStream } from '@actor/core/testkit';
import { sleepOn } from '@actor/testkit';
import { expect } from 'vitest';
import { feed } from '../src/index.ts';
import type { Faults } from './faults.ts';
import { fewShards, failSometimes } from './work-log.ts';

const writers = ['ada', 'bob', 'entity'];
const valuesOf = (writer: string) => Array.from({ length: 12 }, (_, number) => `${writer} ${number}`);
const total = writers.flatMap(valuesOf).length;
const numberOf = (position: string): number => Number(position.split('-')[1]);

export function feedModel(itemsMax: number, random: RandomStream) {
  const Feed = feed<string>(`feed-${itemsMax}`, { itemsMax });
  const Writer = protocol(`writer-${itemsMax}`, {
    post: ask<string>(),
    write: tell<string>(),
    lost: tell<unknown>(),
  });
  const writer = durable(Writer, {
    on: {
      post: (ctx, value) => ctx.outbox(Writer, 'relay').tell.write(value),
      lost: () => expect.unreachable(),
      write(ctx, value) {
        ctx.outbox(Feed, 'f').tell.publish(value, { onFailure: 'lost' });
        failSometimes(random);
      },
    },
  });
  const host = (cluster: ClusterManager) => ({
    cluster,
    feeds: Feed.host(cluster, fewShards),
    writers: cluster.entities(writer, fewShards),
  });
  type Sim = Omit<Faults<ReturnType<typeof host>>, 'deploy'>;
  const list: string[] = [];
  let sent = 0;

  function observe(position: string, value: string): void {
    expect((list[numberOf(position) - 1] ??= value), 'a position has one value').toBe(value);
  }

  async function write({ call, sleep }: Sim, name: string): Promise<void> {
    for (const value of valuesOf(name)) {
      await sleep(random.below(random.pick([50, 6_000])));
      sent += 1;
      if (name === 'entity')
        await call((app, key) => reliable(app.writers.get('w')).ask.post(value, { key }));
      else observe(await call((app, key) => reliable(app.feeds.get('f')).ask.append(value, { key })), value);
    }
  }

  /** Reads to the end. The reader disconnects at random, and starts over after `expired`. */
  async function read({ call, sleep }: Sim, pauseMaxMs: number): Promise<void> {
    let after: string | undefined;
    const readOn = async ({ feeds, cluster }: ReturnType<typeof host>): Promise<boolean> => {
      for await (const { position, value } of feeds.read('f', { after })) {
        const number = numberOf(position);
        if (after !== undefined) expect(number, 'no gap or repeat').toBe(numberOf(after) + 1);
        else expect(number, 'the oldest item').toBeLessThanOrEqual(Math.max(1, sent - itemsMax + 1));
        observe((after = position), value);
        await sleepOn(cluster, random.below(pauseMaxMs));
        if (random.chance(0.1)) return false;
      }
      return true;
    };
    const startOver = (error: unknown): false => {
      if (!isRefusal(error, Feed, 'expired')) throw error;
      expect(sent - (after ? numberOf(after) : 0), 'only a removed item expires').toBeGreaterThan(itemsMax);
      after = undefined;
      return false;
    };
    while (!(await call(readOn).catch(startOver))) await sleep(random.below(3 * pauseMaxMs));
    expect(after && numberOf(after), 'a reader ends after the last item').toBe(total);
  }

  async function run(sim: Sim): Promise<void> {
    const writing = Promise.all(writers.map((name) => write(sim, name))).then(async () => {
      await sim.drainOutbox({ timeoutMs: 600_000 });
      await sim.call((app, key) => reliable(app.feeds.get('f')).ask.close(undefined, { key }));
    });
    await Promise.all([writing, read(sim, 10), read(sim, 3_000)]);
    for (const name of writers)
      expect(
        list.filter((value) => value.startsWith(name)),
        'each value once, in order',
      ).toEqual(valuesOf(name).filter((value) => list.includes(value)));
  }

  return { host, run };
}
