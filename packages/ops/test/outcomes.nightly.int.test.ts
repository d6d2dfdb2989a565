// Tests in a browser that the console shows success only for what is stored, shows what is pending, and acts on what
// the operator sees. Set SCREENSHOTS to a folder to get pictures of the pages.

import { ClusterManager } from '@actor/cluster';
import { ask, protocol, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { admin } from '../src/index.ts';
import { startBankNode } from './bank.int.ts';
import { hasChromium, launch } from './chromium.int.ts';
import { expectPicture } from './readable.int.ts';
import { patiently, startSales, startUsers, storage } from './sales-and-users.int.ts';
import { authenticate, key, startShopNode } from './shop.int.ts';
import { healthy, lostNode, partition } from './snapshots.ts';

let browser: Browser;
beforeAll(async () => {
  if (hasChromium) browser = await launch();
});
afterAll(() => browser?.close());

/** Opens the console as the user with this token. */
async function open(url: string, hash: string, token = key) {
  const context = await browser.newContext({ viewport: { width: 1_366, height: 844 } });
  const errors: unknown[] = [];
  context.on('weberror', (error) => errors.push(error.error()));
  onTestFinished(async () => {
    await context.close();
    expect(errors).toEqual([]);
  });
  const page = await context.newPage();
  await page.goto(`${url}/#key=${token}`);
  await page.getByText('reported by').waitFor();
  await page.goto(`${url}/${hash}`);
  return {
    page,
    press: (name: string) => page.getByRole('button', { name, exact: true }).click(),
    follow: (name: string) => page.getByRole('link', { name, exact: true }).click(),
    see: (text: string | RegExp, within = 'body') =>
      page.locator(within).getByText(text).filter({ visible: true }).first().waitFor(),
  };
}

const stuckSales = '#/workflows?kind=sale&state=stuck';

describe.runIf(hasChromium)('bulk actions', () => {
  test('a confirmation lists its runs, and closes when the selection changes', async () => {
    const { url, sales } = await startSales(3);
    const { page, press, see } = await open(url, stuckSales);
    for (const id of ['s0', 's1']) await page.getByLabel(`Select ${id}`).check();
    await press('Cancel 2 selected');
    await expect
      .poll(() => page.locator('.confirm li').allInnerTexts())
      .toEqual(['Run sale/s0', 'Run sale/s1']);
    await expectPicture(page, 'confirmation');
    await page.getByLabel('Select s0').uncheck();
    expect(await page.locator('.confirm').count()).toBe(0);

    // The selection also changes while a slow network delays the confirmation.
    let release = (): void => {};
    const delay = new Promise<void>((resolve) => (release = resolve));
    await page.route('**/console/kind', (route) => delay.then(() => route.continue()));
    await press('Cancel 1 selected');
    await page.getByLabel('Select s2').check();
    release();
    await press('Cancel 2 selected');
    await page.getByLabel('Reason').fill('late');
    await press('Confirm');
    await see('2 cancelled.', '#jobs');
    expect((await sales.get('s0').status()).state).toBe('stuck');
    await see('stuck 1', '#view');
    expect(await page.getByRole('checkbox').count()).toBe(1);
  });

  test('runs of two workflows with the same id are selected separately', async () => {
    const { url, cluster } = await startSales(1);
    const refund = workflow(protocol('refund', { run: ask() }), (run) =>
      run.step('repay', () => Promise.reject(new Error('The bank is down')), { retry: { max: 0 } }),
    );
    const refunds = workflows(cluster, refund, storage());
    await refunds.get('s0').start();
    await expect.poll(() => refunds.count({ where: { state: 'stuck' } }), patiently).toBe(1);
    const { page, press, see } = await open(url, '#/failed');
    await see('2 stuck runs.');
    for (const checkbox of await page.getByRole('checkbox').all()) await checkbox.check();
    await press('Retry 2 selected');
    await expect
      .poll(() => page.locator('.confirm li').allInnerTexts())
      .toEqual(['Run refund/s0', 'Run sale/s0']);
  });

  test('an action goes on in another view, reports a cut network, and can be completed', async () => {
    const { url, countIn } = await startSales(60);
    const { page, press, follow, see } = await open(url, stuckSales);
    const held: (() => void)[] = [];
    let network: 'slow' | 'cut' | 'up' = 'slow';
    await page.route('**/console/call', async (route) => {
      if (network === 'slow') await new Promise<void>((resolve) => held.push(resolve));
      await (network === 'cut' ? route.abort() : route.continue());
    });
    await press('Cancel all');
    await page.getByLabel('Reason').fill('late');
    await press('Confirm');
    await follow('Find');
    await see('0 of 60 requested', '#jobs');
    await expectPicture(page, 'progress');
    network = 'cut';
    for (const release of held) release();
    await see(/0 cancelled, 2\d with an unknown outcome, \d+ not attempted\./, '#jobs');
    network = 'up';
    await press('Try 60 again');
    await follow('Errors');
    await see('60 cancelled.', '#jobs');
    expect(await countIn('cancelled')).toBe(60);
  });

  test('a reload asks first, and then reports the action that it has stopped', async () => {
    const { url } = await startSales(2);
    const { page, press, see } = await open(url, stuckSales);
    await page.route('**/console/call', () => {});
    await press('Retry all');
    await press('Confirm');
    await see('0 of 2 requested');
    const dialogs: string[] = [];
    page.on('dialog', (dialog) => (dialogs.push(dialog.type()), dialog.accept()));
    await page.reload();
    await see('This action was incomplete when the page was reloaded.');
    expect(dialogs).toEqual(['beforeunload']);
  });

  test('the report has the real outcomes, and the lists show the runs that are stuck in undo', async () => {
    const { url, script } = await startSales(2);
    const { page, press, follow, see } = await open(url, stuckSales);
    await press('Retry all');
    await press('Confirm');
    await see('0 retried, 2 stuck again.', '#jobs');
    const cancelAll = async (): Promise<void> => {
      await press('Cancel all');
      await page.getByLabel('Reason').fill('late');
      await press('Confirm');
    };
    const failures: (() => void)[] = [];
    script.undo = () =>
      new Promise((_, reject) => failures.push(() => reject(new Error('The stock is locked'))));
    await cancelAll();
    await see('0 cancelled, 2 being cancelled.', '#jobs');
    await expect.poll(() => failures.length).toBe(2);
    for (const fail of failures) fail();
    await see('0 cancelled, 2 stuck in undo.', '#jobs');
    await expect.poll(() => page.getByRole('cell', { name: 'stuck in undo' }).count(), patiently).toBe(2);
    expect(await page.locator('#jobs .fine').count()).toBe(0);
    await expectPicture(page, 'stuck-in-undo');
    await cancelAll();
    await see('nothing was changed', '#jobs');
    await see('0 cancelled, 2 skipped.', '#jobs');

    await follow('Failed work');
    await see('Stuck in undo since', '#view');
    await press('Discard all');
    await see('its remaining undos are given up');
    await page.getByLabel('Type "discard"').fill('discard');
    await expectPicture(page, 'discard-runs');
    await press('Confirm');
    await see('2 discarded.', '#jobs');
    await see('Nothing found.');
  });
});

describe.runIf(hasChromium)('the page of an entity', () => {
  test('it follows a cancelled run to its end, with the timeline in order', async () => {
    const { url, script } = await startSales(1, { authenticate });
    const { page, press, see } = await open(url, '#/entity?kind=sale&id=s0', 'ann');
    let finishUndo: (() => void) | undefined;
    script.undo = () => new Promise<void>((resolve) => (finishUndo = resolve));
    await page.getByLabel('type the entity id').fill('s0');
    await page.getByLabel('Reason').fill('late');
    await press('Cancel run');
    await see('being cancelled');
    await expect.poll(() => finishUndo).toBeDefined();
    await expectPicture(page, 'run-undoing');
    finishUndo?.();
    await see('Cancelled: late');
    expect(await page.locator('.timeline strong').allInnerTexts()).toEqual([
      'reserve',
      'pay',
      'ship',
      'undo pay',
      'undo reserve',
    ]);
    expect(await page.locator('.outcome .fine').count()).toBe(0);
    await expectPicture(page, 'run-cancelled');
  });

  test('it follows a run that another operator has changed', async () => {
    const { url, sales } = await startSales(1, { authenticate });
    const { see } = await open(url, '#/entity?kind=sale&id=s0', 'bob');
    await see('The carrier is down');
    await sales.get('s0').cancel('elsewhere');
    await see('Cancelled: elsewhere');
  });

  test("a tell reports its handler's outcome, and takes effect once if it is sent again after a lost reply", async () => {
    const { url, users } = await startUsers();
    const { page, press, see } = await open(url, '#/entity?kind=user&id=u7');
    const send = async (amount: string): Promise<void> => {
      await page.getByLabel('Payload').fill(amount);
      await press('Send');
    };
    await page.getByRole('combobox', { name: 'Message' }).selectOption('credit (tell)');
    await send('500');
    await see('"credit" was refused.');
    const json = { kind: 'failed', code: 'ACTOR_ASK_TIMEOUT', why: 'No quorum.', mayHaveRun: false };
    await page.route('**/console/reliableCall', (route) => route.fulfill({ json }), { times: 1 });
    await send('5');
    await see('The message had no effect.');
    await page.route('**/console/reliableCall', (route) => route.fetch().then(() => route.abort()), {
      times: 1,
    });
    await send('5');
    await see('It keeps its key');
    await expectPicture(page, 'unknown-outcome');
    await send('5');
    await see('"credit" was handled.');
    expect(await users.count({ where: { credit: 5 } })).toBe(1);
    await send('5');
    await see('credit: 10');
  });

  test('a stray space is visible, the near match is offered, and creating an entity needs a confirmation', async () => {
    const { url, users } = await startUsers();
    const { page, press, follow, see } = await open(url, '#/find?kind=user');
    await page.getByLabel('Id', { exact: true }).fill('u7 ');
    await press('Open');
    await see('u7␣', 'h2:visible');
    await see('Did you mean u7?');
    await page.getByLabel('email').fill('other@example.com');
    await press('Send');
    await see('Sending may create this entity.');
    await expectPicture(page, 'near-match');
    expect(await users.count()).toBe(1);
    await press('Create and send');
    await see('returned a reply');
    await follow('user');
    await expect
      .poll(() => page.locator('#view td a').allInnerTexts())
      .toEqual(expect.arrayContaining(['u7', 'u7␣']));
  });

  test('the form accepts a bigint as the console prints it, and omits an optional object that was cleared', async () => {
    const { url } = await startUsers();
    const { page, press, see } = await open(url, '#/entity?kind=user&id=u7');
    await page.getByLabel('points').fill('7n');
    for (const city of ['Oslo', '']) await page.getByLabel('city').fill(city);
    await press('Send');
    await see('{ email: "", points: 7n }');
    await press('Edit as JSON');
    await page.getByLabel('Payload').fill('{ email: "", points: 8n }');
    await press('Send');
    await see('{ email: "", points: 8n }', '.outcome');
  });
});

describe.runIf(hasChromium)('searches', () => {
  test('Find searches again with the same input, and a range includes its end', async () => {
    const { url, users } = await startUsers();
    const { page, press, see } = await open(url, '#/find?kind=user');
    await page.getByLabel('email', { exact: true }).fill('new@example.com ');
    await press('Find');
    await see('0 found.');
    await users.get('new').ask.save({ email: 'new@example.com' });
    await press('Find');
    await see('1 found.');

    for (const credit of [19, 20, 22, 23]) users.get(`c${credit}`).tell.credit(credit);
    await expect.poll(() => users.count()).toBe(6);
    await page.getByLabel('Index').selectOption('credit');
    await page.getByLabel(/^credit/).fill('20..22');
    await press('Find');
    await expect.poll(() => page.locator('#view td a').allInnerTexts()).toEqual(['c20', 'c22']);
  });

  test("a state's tab counts the runs that its list shows", async () => {
    const { url, sales, countIn } = await startSales(3);
    const { page, press, see } = await open(url, stuckSales);
    await see('stuck 3');
    await sales.get('s0').cancel('late');
    await expect.poll(() => countIn('cancelled')).toBe(1);
    await press('Refresh');
    await expect.poll(() => page.getByRole('checkbox').count()).toBe(2);
    expect(await page.locator('[aria-label=States] [aria-current=true]').innerText()).toBe('stuck 2');
  });

  test("a dead letter is in the tab of failed work and on its receiver's page, and a deletion names it", async () => {
    const { url } = await startBankNode(['rent', 'tip']);
    const { page, press, follow, see } = await open(url, '#/', 'ann');
    expect(await page.getByRole('heading', { name: 'Dead letters' }).count()).toBe(0);
    await follow('Failed work');
    await see('2 dead letters.');
    await expectPicture(page, 'failed-work');
    await page.getByRole('link', { name: 'account/bob' }).first().click();
    const letters = page.getByRole('region', { name: 'Dead letters' });
    await letters.getByRole('button', { name: 'Discard' }).last().click();
    await see('Message credit "tip" from account/ada to account/bob', '.confirm');
    await expectPicture(page, 'own-dead-letters');
    await press('Confirm');
    await see('1 dead letter.', '#view');
    expect(await letters.innerText()).toMatch(/^(?!.*tip).*rent/s);
  });
});

describe.runIf(hasChromium)('access and outages', () => {
  test('no data is visible with the sign-in form, and a sign-out applies to every tab', async () => {
    const { url } = await startShopNode({ authenticate });
    const { page, press, see } = await open(url, '#/entity?kind=order&id=7', 'bob');
    const other = await page.context().newPage();
    await other.goto(page.url());
    await other.getByText('secret pen').first().waitFor();
    await see('secret pen');
    await page.route('**/cluster.json', (route) => route.fulfill({ status: 401 }), { times: 1 });
    await see('The node rejected this token.');
    expect(await page.locator('body').innerText()).not.toMatch(/secret|order|reported/);
    await page.getByLabel('token').fill('bob');
    await press('Sign in');
    await see('secret pen');
    await press('Sign out');
    for (const tab of [page, other]) {
      await tab.getByLabel('token').waitFor();
      expect(await tab.content()).not.toContain('secret pen');
    }
  });

  test('an open tab takes the new key after `dev` has restarted', async () => {
    const { url } = await startShopNode('dev');
    const { page, see } = await open(url, '#/entity?kind=order&id=7', 'old-key');
    await see('Open the link that');
    await (await page.context().newPage()).goto(`${url}/#key=${key}`);
    await see('secret pen');
  });

  test('the Overview neither reports all clear nor resolves stuck runs while their count is unknown', async () => {
    const { url } = await startShopNode('dev');
    const { page, see } = await open(url, '#/');
    let [seconds, runs] = [0, { stuck: 2 } as object];
    await page.route('**/cluster.json', (route) =>
      route.fulfill({ json: { ...healthy((seconds += 2)), workflows: [{ kind: 'sale', runs }] } }),
    );
    await see('2 runs of sale are stuck', '#findings');
    runs = {};
    await see('Some checks have no result');
    expect(await page.locator('#news').textContent()).toBe('The number of stuck runs of sale is unknown');
    expect(await page.title()).toMatch(/^\? /);
    await see('Some runs are not counted');
    await page.route('**/cluster.json', (route) => route.abort());
    await see('Incomplete checks at the last update');
  });

  test('without counts, and with a host that cannot name its undoing runs, the stuck runs are still listed', async () => {
    const { url } = await startSales(1);
    const { page, see } = await open(url, '#/');
    const uncounted = [{ kind: 'sale', runs: {} }];
    await page.route('**/cluster.json', (route) =>
      route.fulfill({ json: { ...healthy(0), workflows: uncounted } }),
    );
    await page.route('**/console/undoingRuns', (route) => route.fulfill({ status: 400 }));
    await see('Some checks have no result');
    for (const tab of ['Workflows', 'Failed work']) {
      await page.locator('#views').getByText(tab).click();
      await page.getByLabel(/^Select .*s0/).waitFor();
      await see('It is unknown which of these runs are undoing');
    }
  });

  test('a list of failed work with a gap says so, also in a confirmation, until the gap closes', async () => {
    const { url } = await startBankNode(['rent']);
    const { page, press, follow, see } = await open(url, '#/', 'ann');
    let gaps = ['Node b did not reply.'];
    await page.route('**/console/findWork', async (route) => {
      const found = (await (await route.fetch()).json()) as object;
      await route.fulfill({ json: { ...found, gaps } });
    });
    await follow('Failed work');
    await see('1 dead letter.');
    await press('Retry all');
    await see('This list may be incomplete. Node b did not reply.', '.confirm');
    await press('Back');
    await see('This list may be incomplete.');
    gaps = [];
    await page.getByText('This list may be incomplete.').waitFor({ state: 'detached' });
  });

  test('the Overview says what to do about lost nodes', async () => {
    const { url } = await startShopNode('dev');
    const { page, see } = await open(url, '#/');
    await page.route('**/cluster.json', (route) => route.fulfill({ json: lostNode(0) }));
    await see('"NODE_NAME=node-2 DATA_DIR=… node dist/main.js"', '#findings');
    await page.route('**/cluster.json', (route) => route.fulfill({ json: partition(2) }));
    await see('"npx @actor/serve recover shop"', '#findings');
    await expectPicture(page, 'no-quorum');
  });

  test('if its own node stops, the console links to those of the other nodes', async () => {
    const config = {
      clusterName: 'shop',
      logger: silentLogger,
      transport: memory({ fabric: memoryFabric() }),
    };
    const [first, second] = [admin({ port: 0 }), admin({ port: 0 })];
    await using one = new ClusterManager({ ...config, nodeName: 'one' });
    await one.open(first);
    await one.start();
    await using two = new ClusterManager({ ...config, nodeName: 'two', joinAddresses: [one.address] });
    await two.open(second);
    await two.start();
    const { page, see } = await open(first.url ?? '', '#/');
    await see('2 of 2 nodes responding');
    // A node often loses contact with the others before it stops.
    const missing = [{ nodeId: 'two', kind: 'silent' }];
    await page.route('**/cluster.json', async (route) => {
      const { nodes, ...snapshot } = await one.inspectAll();
      const own = nodes.filter(({ nodeId }) => nodeId === 'one');
      await route.fulfill({ json: { ...snapshot, nodes: own, missing } });
    });
    await see('1 of 2 nodes responding');
    await first.stop();
    await page.unrouteAll({ behavior: 'wait' });
    await see(`two: ${second.url}`, '#alarm');
    await expectPicture(page, 'own-node-down');
  });
});
