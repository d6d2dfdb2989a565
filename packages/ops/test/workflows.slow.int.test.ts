// Tests the CLI and the console against a real workflow. Both know `@actor/workflow` only by its messages and
// its stored state.

import { ask, memoryStateStore, protocol } from '@actor/core';
import { FinalError, workflow, workflows, type WorkflowsOptions } from '@actor/workflow';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../src/cli/run.ts';
import { hasChromium, launch } from './chromium.int.ts';
import { expectReadable } from './readable.int.ts';
import { authenticate, startShopNode } from './shop.int.ts';

const token = 'a token of sixteen bytes or more';

/** Starts a node with the runs `a` and `b`, which are stuck until the printer has paper. */
async function startNodeWithStuckParcels(options: Pick<WorkflowsOptions, 'inspect'> = {}) {
  const node = await startShopNode({ token, authenticate });
  const printer = { hasPaper: false };
  const parcel = workflow(protocol('parcel', { run: ask<string, string>() }), async (workflowRun, to) => {
    await workflowRun.step('pay', () => ({ cents: 900 }));
    await workflowRun.sleep('dry', 1);
    const print = (): string => (printer.hasPaper ? to : assertPaper());
    return workflowRun.step('label', print, { retry: { max: 0 } });
  });
  const parcels = workflows(node.cluster, parcel, {
    store: memoryStateStore(),
    stateLoss: 'accepted',
    ...options,
  });
  for (const id of 'ab') {
    await parcels.get(id).start('Ada');
    await expect(parcels.get(id).result()).rejects.toThrow('stuck');
  }
  return { ...node, printer, parcels };
}

function assertPaper(): never {
  throw new Error('no <b>paper</b>');
}

/** Starts a node with two runs: `down` is stuck at "ship", and a declined card has cancelled `declined`. */
async function startNodeWithSales() {
  const node = await startShopNode({ token, authenticate });
  const carrier = { isUp: false };
  const sale = workflow(protocol('sale', { run: ask<string, void>() }), async (workflowRun, card) => {
    await workflowRun.step('pay', () => {
      if (card === 'declined') throw new FinalError('The card was <b>declined</b>.');
    });
    const ship = (): void => {
      if (!carrier.isUp) throw new Error('The carrier is down.');
    };
    await workflowRun.step('ship', ship, { retry: { max: 0 } });
  });
  const sales = workflows(node.cluster, sale, { store: memoryStateStore(), stateLoss: 'accepted' });
  await expect(sales.get('down').run('down')).rejects.toThrow('stuck');
  await expect(sales.get('declined').run('declined')).rejects.toThrow('cancelled');
  return { ...node, carrier, sales };
}

const commandsFor =
  (url: string) =>
  async (as: string, ...args: readonly string[]): Promise<string> => {
    let text = '';
    const print = (more: string): void => void (text += more);
    const shell = { env: { ACTOR_OPS_URL: url, ACTOR_OPS_TOKEN: as }, signal: new AbortController().signal };
    const code = await run(['workflows', ...args], { ...shell, screen: undefined, print, printError: print });
    return `${code} ${text}`;
  };

test('the workflows command says where and why a run is stuck or was cancelled, and resumes it', async () => {
  const { url, carrier, sales } = await startNodeWithSales();
  const command = (line: string): Promise<string> => commandsFor(url)('ann', ...line.split(' '));
  await expect
    .poll(() => command('list sale --step=ship --since=1h'))
    .toMatch(/ down .* ship +The carrier is down/);
  await expect
    .poll(() => command('list sale --state=cancelled --error=card'))
    .toMatch(/ declined .* pay +The card was/);
  expect(await command('show sale down')).toMatch(
    /^0 The run sale\/down is stuck at "ship", .*\nError: The carrier is down[^]*: 2 steps\n[^]* ship +stuck .* Error: The carrier/,
  );
  expect(await command('show sale down')).toMatch(/Failed attempts[^]* ship +1 +20.*Z .* Error: The carrier/);
  expect(await command('show sale down --json')).toMatch(/"failedAttempts":\[\{[^}]*"attempt":1/);
  expect(await command('show sale declined')).toMatch(
    /^0 The run sale\/declined is cancelled at "pay", .*\nFinalError: The card was[^]* pay +failed /,
  );
  carrier.isUp = true;
  expect(await command('retry sale --all --yes --step=ship --error=carrier')).toBe('0 1 retried.\n');
  await sales.get('down').result();
});

test.runIf(hasChromium)('the console says where and why a run is stuck or was cancelled', async () => {
  const { url } = await startNodeWithSales();
  const browser = await launch();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.context().addCookies([{ name: 'session', value: 'ann', url }]);
  const openRun = async (state: string, row: RegExp): Promise<string> => {
    await page.goto(`${url}/#/workflows?kind=sale&state=${state}`);
    await page.getByRole('row', { name: row }).getByRole('link').click();
    await page.locator('.timeline').waitFor();
    return page.getByRole('region', { name: 'Workflow' }).innerText();
  };
  expect(await openRun('stuck', /down .* ship The carrier is down/)).toMatch(
    /stuck at "ship".*Error: The carrier is down.*pay done.*ship stuck\s+Error: The carrier is down/s,
  );
  expect(await page.locator('.timeline .step').count()).toBe(2);
  expect(await openRun('cancelled', /declined .* pay The card was <b>declined/)).toMatch(
    /cancelled at "pay"[^\n]*\s+FinalError: The card was <b>declined<\/b>.*pay failed/s,
  );
});

test('the workflows command counts, lists, shows, retries and cancels runs, and checks the permission for each', async () => {
  const { url, printer, parcels } = await startNodeWithStuckParcels();
  const command = commandsFor(url);
  await expect
    .poll(() => command('bob'), { timeout: 30_000 })
    .toMatch(/^1 .*parcel +2 .* b .* label +no <b>paper/s);
  expect(await command(token)).toMatch(/^1 (?!.*paper).*requires the "read" permission.*parcel +2 /s);
  expect(await command('bob', 'retry', 'parcel', 'a')).toMatch(/^3 .*requires the "call" permission/);
  expect(await command('ann', 'retry', 'parcel')).toMatch(/^2 Pass an ID, or --all/);
  expect(await command('ann', 'retry', 'parcel', 'c')).toBe('1 The run parcel/c does not exist.\n');
  expect(await command('ann', 'cancel', 'parcel', 'k/batch-0')).toBe(
    '1 The run parcel/k/batch-0 does not exist.\n',
  );
  expect(await command('bob', 'show', 'parcel', 'a')).toMatch(
    /^0 The run parcel\/a is stuck at "label", since .*\nError: no <b>paper<\/b>\n +at assertPaper /,
  );
  printer.hasPaper = true;
  expect(await command('ann', 'retry', 'parcel', 'a')).toMatch(/^0 The run parcel\/a is/);
  expect(await parcels.get('a').result()).toBe('Ada');
  expect(await command('ann', 'cancel', 'parcel', 'b', 'too late')).toMatch(/^0 .*cancelled/);
  await expect(parcels.get('b').result()).rejects.toThrow('too late');
});

test("if a workflow has an `inspect` function, the console shows only what it returns, and none of the run's values or errors", async () => {
  const { post } = await startNodeWithStuckParcels({ inspect: ({ state, step }) => ({ state, step }) });
  const ask = (name: string) => post(name, { kind: 'parcel', id: 'a' }, { authorization: 'Bearer bob' });
  expect(await ask('entity')).toContain('"saved":{"state":{"state":"stuck","step":"label"}}');
  for (const name of ['entity', 'history', 'find', 'reminders', 'errors'])
    expect(await ask(name)).toMatch(/^200 (?!.*(Ada|cents|paper))/s);
});

test.runIf(hasChromium)(
  "the console links from the warning about stuck workflow runs to a run's steps, and can retry the run",
  async () => {
    const { url, printer, parcels } = await startNodeWithStuckParcels();
    const browser = await launch();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    await page.context().addCookies([{ name: 'session', value: 'ann', url }]);
    await page.goto(url);
    await page.getByRole('link', { name: 'Stuck runs' }).click();
    await page
      .getByRole('row', { name: /^Select a a .* label no <b>paper/ })
      .getByRole('link')
      .click();
    const steps = page.locator('.timeline .step');
    await steps.first().waitFor();
    expect(await steps.allInnerTexts()).toEqual([
      expect.stringMatching(/pay done at .*cents: 900/s),
      expect.stringMatching(/sleep dry done at/),
      expect.stringMatching(/label stuck.*Error: no <b>paper<\/b>/s),
    ]);
    for (const name of ['Workflow', 'Errors']) {
      const region = page.getByRole('region', { name });
      await region.getByText('Stack trace', { exact: true }).click();
      await region.getByText('at assertPaper').waitFor();
    }
    await expectReadable(page);
    printer.hasPaper = true;
    await page.getByLabel('type the entity id').fill('a');
    await page.getByRole('button', { name: 'Retry' }).click();
    await page.getByText('Requested a retry.').waitFor();
    expect(await parcels.get('a').result()).toBe('Ada');
    await page.getByText('Result: "Ada"').waitFor();
  },
);
