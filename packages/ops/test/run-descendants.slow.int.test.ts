import type { EntityDescription } from '@actor/cluster';
import { ask, memoryStateStore, protocol } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { findDescendants } from '../src/page/run-descendants.ts';
import { commandsFor } from './commands.int.ts';
import { authenticate, startShopNode } from './shop.int.ts';

const Rollout = protocol('rollout', { run: ask<number, void>() });
const Flash = protocol('flash', { run: ask<boolean, void>() });

/** Starts a chain of four rollouts. Each has a finished child, and the child of the last one is stuck. */
async function startStuckChain(inspect?: false | (() => unknown)) {
  const { url, cluster } = await startShopNode({ authenticate });
  const script = { isFixed: false };
  const rollout = workflow(Rollout, async (run, left) => {
    await run.child('wave', Flash, left === 0);
    if (left > 0) await run.child('the other waves', Rollout, left - 1);
  });
  const flash = workflow(Flash, async (_, fails) => {
    if (fails && !script.isFixed) throw new TypeError('secret firmware');
  });
  const options = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
  const flashes = workflows(cluster, flash, { ...options, inspect });
  const root = workflows(cluster, rollout, options).get('v2');
  await root.start(3);
  await expect.poll(() => flashes.count({ where: { state: 'stuck' } }), { timeout: 20_000 }).toBe(1);
  const command = commandsFor(url);
  const show = async () => (await command('workflows show rollout v2', 'bob')).out.match(/^Its .*/gm);
  return { command, show, root, script };
}

test('a waiting parent names its child, and the stuck run several levels down by an id that can be retried', async () => {
  const { command, show, root, script } = await startStuckChain();
  await expect
    .poll(show)
    .toEqual([
      expect.stringMatching(
        /^Its descendant flash ".*" \(4 levels down\) is stuck: TypeError: secret firmware$/,
      ),
      expect.stringMatching(/^Its child rollout "v2\/.*" is waiting at "the other waves"$/),
    ]);
  script.isFixed = true;
  await command(`workflows retry flash ${(await show())?.[0].split('"')[1]}`);
  await root.result();
  expect(await show()).toBeNull();
});

test.each([
  [() => ({}), /is stuck$/],
  [false as const, /can't be read: .*inspect: false/],
])("the inspect option of a descendant's workflow hides its error (%#)", async (inspect, expected) => {
  const { command, show } = await startStuckChain(inspect);
  await expect.poll(show).toContainEqual(expect.stringMatching(expected));
  expect((await command('workflows show rollout v2 --json')).out).not.toContain('secret');
});

test('the search for descendants is bounded, and says when it has stopped early', async () => {
  const run = {
    state: 'waiting',
    children: Array.from({ length: 30 }, (_, at) => ({ kind: 'a', id: `${at}` })),
  };
  let reads = 0;
  const endless = await findDescendants(
    async () => ({ run, version: ++reads }) as unknown as EntityDescription,
    run,
    String,
  );
  expect([reads, endless.isComplete]).toEqual([2_000, false]);
  const down = await findDescendants(() => Promise.reject(new Error('down')), run, String);
  expect([down.runs.length, down.isComplete]).toEqual([20, false]);
});
