// Tests that an operator confirms the reuse of one step by its name, with the CLI or the console. The run is a non-strict
// one that commit 4187d223 has stored after "!ship" had failed and a `finally` block had run "release".

import { readFileSync } from 'node:fs';
import { ask, memoryStateStore, protocol } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../src/cli/run.ts';
import { hasChromium, launch } from './chromium.int.ts';
import { authenticate, startShopNode } from './shop.int.ts';

const fixtures = new URL('../../workflow/test/non-strict/stored-runs.json', import.meta.url);

/** Starts a node with the stored run, and retries that run once, so that it asks for the confirmation. */
async function startNodeWithRun() {
  const { url, cluster } = await startShopNode({ authenticate });
  const stored = JSON.parse(readFileSync(fixtures, 'utf8')) as Record<
    string,
    { states: Record<string, { value: string }> }
  >;
  const effects: string[] = [];
  const job = workflow(protocol('job', { run: ask<string, void>() }), async (own) => {
    const step = (name: string) => own.step(name, () => void effects.push(name));
    await step('!ship').finally((): unknown => step('release'));
    await step('mail');
  });
  const store = memoryStateStore()();
  await store.start();
  await store.load('job/1', 1);
  const value = Buffer.from(stored['a finally block']?.states['job/1']?.value ?? '', 'base64');
  await store.save('job/1', value, { epoch: 1, version: 1 });
  const one = workflows(cluster, job, { store: () => store, stateLoss: 'accepted' }).get('1');
  await one.retry();
  await expect(one.result()).rejects.toThrow('workflows retry job 1 --reuse=release');
  return { url, one, effects };
}

async function retryCommand(url: string, line: string) {
  let output = '';
  const print = (text: string): void => void (output += text);
  const code = await run(['workflows', 'retry', 'job', ...line.split(' ')], {
    env: { ACTOR_OPS_URL: url, ACTOR_OPS_TOKEN: 'ann' },
    signal: new AbortController().signal,
    screen: undefined,
    print,
    printError: print,
    confirm: undefined,
  });
  return { code, output };
}

test('workflows retry --reuse confirms the named step of one run, and nothing else does', async () => {
  const { url, one, effects } = await startNodeWithRun();
  expect(await retryCommand(url, '--all --yes --reuse=release')).toEqual({
    code: 2,
    output: expect.stringContaining("'--reuse <step>' cannot be used with option '--all'"),
  });
  expect(await retryCommand(url, '1 --reuse=mail')).toEqual({
    code: 2,
    output: expect.stringContaining('needs a confirmation for "release"'),
  });
  expect((await retryCommand(url, '--all --yes --allow-steps-after-failure')).code).toBe(0);
  await expect(one.result()).rejects.toThrow('--reuse=release');
  expect((await retryCommand(url, '1 --reuse=release')).code).toBe(0);
  await one.result();
  expect(effects).toEqual(['!ship', 'mail']);
});

test.runIf(hasChromium)('the console has a button that names the step', async () => {
  const { url, one, effects } = await startNodeWithRun();
  const browser = await launch();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.context().addCookies([{ name: 'session', value: 'ann', url }]);
  await page.goto(`${url}/#/entity?kind=job&id=1`);
  await page.getByLabel('type the entity id').fill('1');
  const button = page.getByRole('button', { name: 'Reuse "release" and retry' });
  await button.click();
  await button.waitFor({ state: 'hidden' });
  await one.result();
  expect(effects).toEqual(['!ship', 'mail']);
});
