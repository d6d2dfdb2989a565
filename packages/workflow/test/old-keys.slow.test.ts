// Tests that a run remembers a chosen key for a week, however many messages follow.

import { defineApp } from '@actor/cluster';
import { ask, protocol, tell } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';

const dayMs = 86_400_000;
const Meter = protocol('meter', { run: ask<number>(), add: tell(), next: ask<void, number>() });
/** Counts its messages. */
const meter = workflow(Meter, async (run, start) => {
  for (let count = start + 1; count <= start + 200; count += 1) {
    const received = await run.until(['add', 'next']);
    if (received.name === 'next') received.reply(count);
  }
  return run.again(start + 200);
});
const host = defineApp((cluster) => workflows(cluster, meter));

test.each([
  { limit: 'number', count: 1_500, prefix: '' },
  { limit: 'size', count: 800, prefix: 'k'.repeat(250) },
])('a key that exceeds the $limit limit of a history takes effect once', async ({ count, prefix }) => {
  await testCluster({ host, standalone: true }, async (t) => {
    const run = () => t.app.get('1');
    const sendAll = async (): Promise<void> => {
      for (let first = 0; first < count; first += 50) {
        const keys = Array.from({ length: 50 }, (_, at) => `${prefix}${first + at}`);
        await Promise.all(keys.map((key) => run().tell.add(undefined, { key })));
      }
    };
    await run().start(0);
    expect(await run().ask.next(undefined, { key: 'first' })).toBe(1);
    await sendAll();
    await sendAll();
    await t.crash();
    await t.skip(6.9 * dayMs);
    await sendAll();
    await expect(run().ask.next(undefined, { key: 'first' })).rejects.toMatchObject({
      code: 'WORKFLOW_DELETED',
    });
    expect(await run().ask.next()).toBe(count + 2);

    // A later run with the same id may use the keys again.
    await run().cancel();
    await run().start(0, { replace: true });
    await run().tell.add(undefined, { key: `${prefix}0` });
    expect(await run().ask.next()).toBe(2);

    const bytes = t.storedBytes();
    await t.skip(4 * dayMs);
    expect(t.storedBytes()).toBeLessThan(bytes / 2);
  });
});
