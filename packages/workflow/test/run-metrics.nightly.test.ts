import type { Labels, Metrics } from '@actor/core';
import { noMetrics } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { day, Job, World } from './world.ts';

const job = workflow(Job, async (run, input) => {
  if (input === 'fail') throw new Error('down');
  if (input === 'sleep') await run.sleep('wait', day);
});

class Scraped implements Metrics {
  readonly histogram = (name: string) => noMetrics.histogram(name);
  readonly #values = new Map<string, number>();
  readonly #updates = new Set<() => void>();

  gauge(name: string) {
    return {
      set: (value: number, labels?: Labels) => void this.#values.set(`${name} ${labels?.['state']}`, value),
    };
  }

  counter(name: string) {
    return { add: (amount = 1) => void this.#values.set(name, (this.#values.get(name) ?? 0) + amount) };
  }

  beforeRead(update: () => void) {
    this.#updates.add(update);
    return () => void this.#updates.delete(update);
  }

  read(): ReadonlyMap<string, number> {
    for (const update of this.#updates) update();
    return new Map(this.#values);
  }
}

async function setUp() {
  const nodes = new Map<string, Scraped>();
  const world = new World({ metrics: (name) => nodes.set(name, new Scraped()).get(name)! });
  const jobs = await world.node('a', job);
  const inputs = ['fail', 'fail', 'fail', 'sleep', 'sleep', 'end'];
  await world.settle(Promise.all(inputs.map((input, at) => jobs.get(`${at}`).start(input))));
  await world.pass(20_000);
  /**
   * Scrapes all nodes `times` times, 15 seconds apart, and returns the sum over the nodes for each scrape.
   */
  const scrape = async (times: number, series = 'actor_workflow_runs stuck'): Promise<readonly number[]> => {
    const sums: number[] = [];
    while (sums.length < times) {
      sums.push([...nodes.values()].reduce((sum, node) => sum + (node.read().get(series) ?? NaN), 0));
      await world.pass(15_000);
    }
    return sums;
  };
  return { world, nodes, jobs, scrape };
}

test('the runs gauge counts runs from before a restart by state, without loading them', async () => {
  const { world, scrape } = await setUp();
  const jobs = await world.deploy(job);
  await world.pass(3_000);
  world.loads.length = 0;
  expect(await scrape(3)).toEqual([0, 0, 3]);
  expect(await scrape(1, 'actor_workflow_runs sleeping')).toEqual([2]);
  expect(world.loads).toEqual([]);
  await world.settle(jobs.get('0').cancel('given up'));
  expect((await scrape(3)).at(-1)).toBe(2);
});

test('the sum of the runs gauge over all nodes counts no run twice while nodes join and leave', async () => {
  const { world, nodes, scrape } = await setUp();
  const expectSettled = async (): Promise<void> => {
    const sums = await scrape(4);
    expect([Math.max(...sums), sums.at(-1)]).toEqual([3, 3]);
  };
  const reporter = () =>
    [...nodes].find(([, node]) => node.read().get('actor_workflow_runs stuck') === 3)![0];
  await expectSettled();
  for (const name of 'bcd') {
    await world.node(name, job);
    await expectSettled();
  }
  // The stopped node is still scraped.
  await world.stop(reporter());
  await expectSettled();
});

test('the runs gauge keeps its last values while the store is down, and the failures are counted', async () => {
  const { world, scrape } = await setUp();
  await scrape(3);
  world.isStoreDown = true;
  expect(await scrape(4)).toEqual([3, 3, 3, 3]);
  expect((await scrape(1, 'actor_workflow_count_failures_total'))[0]).toBeGreaterThan(0);
});
