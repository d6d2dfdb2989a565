// Tests paging, the error filter and bulk actions of the Workflows view in a browser.

import { actor, ask, memoryStateStore, protocol, view } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { expect, onTestFinished, test } from 'vitest';
import { hasChromium, launch } from './chromium.int.ts';
import { startNodeWithStuckRuns } from './many-runs.int.ts';
import { expectReadable } from './readable.int.ts';
import { authenticate, startShopNode } from './shop.int.ts';

test.runIf(hasChromium)('the console warns before it retries a step that is over a day old', async () => {
  const { url, invoices, retried } = await startNodeWithStuckRuns(1);
  await invoices.get('0').ask.set({ oldSteps: ['pay'] });
  const browser = await launch();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
  await page.context().addCookies([{ name: 'session', value: 'ann', url }]);
  await page.goto(`${url}/#/workflows?kind=invoice&state=stuck`);
  await click('Retry all');
  await page.getByLabel('Type the workflow name').fill('invoice');
  await click('Confirm');
  await page.getByText('may have forgotten').waitFor();
  expect(retried).toEqual([]);
  await click('Retry 1 run anyway');
  await expect.poll(() => retried).toEqual(['0']);
});

test.runIf(hasChromium)(
  'the Workflows view filters runs by error, and retries or cancels them in bulk after a confirmation',
  async () => {
    const { url, invoices, retried } = await startNodeWithStuckRuns(60);
    for (const id of ['3', '4']) await invoices.get(id).ask.set({ stepsAfterFailure: ['refund'] });
    await invoices.get('6').ask.set({ retryError: 'disk full' });
    const browser = await launch();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
    const rows = () => page.getByRole('checkbox').count();
    const confirm = async (typed: string): Promise<void> => {
      await page.getByLabel('Type the workflow name').fill(typed);
      await click('Confirm');
    };
    await page.context().addCookies([{ name: 'session', value: 'ann', url }]);
    await page.goto(`${url}/#/workflows?kind=invoice&state=stuck`);
    await page.getByRole('link', { name: 'Next page' }).click();
    await expect.poll(rows).toBe(10);

    await page.getByLabel('Select 1', { exact: true }).check();
    await page.getByLabel('Select 2').check();
    await click('Cancel 2 selected');
    await page.getByLabel('Reason').fill('late');
    await confirm('invoice');
    await page.getByText('2 cancelled.').waitFor();
    expect(await invoices.count({ where: { state: 'cancelled' } })).toBe(2);

    await page.getByLabel('Error contains').fill('bank');
    await click('Filter');
    await expect.poll(rows).toBe(20);
    await click('Retry all matching');
    await page.getByText('Retry 20 stuck runs of invoice?').waitFor();
    await confirm('order');
    await page.getByText('Type "invoice" to confirm.').waitFor();
    await confirm('invoice');
    await page.getByText('18 retried, 1 failed, 1 waiting for confirmation.').waitFor();
    await page.getByText(/6: .*disk full/).waitFor();
    await expectReadable(page);
    expect(retried).not.toContain('3');
    await click('Retry 1 run anyway');
    await page.getByText('19 retried, 1 failed.').waitFor();

    await page.goto(`${url}/#/entity?kind=invoice&id=4`);
    await page.getByLabel('type the entity id').fill('4');
    // The fake workflow has no stored history, so the page treats the run as not started and hides the
    // button.
    await page.getByText('Retry run').dispatchEvent('click');
    await page.getByText('These steps ran after the failure: "refund".').waitFor();
    expect(retried).not.toContain('4');
    await click('Retry anyway');
    await page.getByText('Requested a retry.').waitFor();
    expect(retried).toContain('4');
  },
);

test.runIf(hasChromium)(
  "the Workflows view finds a user's runs in each state, and cancels only those",
  async () => {
    const { url, cluster } = await startShopNode({ authenticate });
    const turn = workflow(protocol('turn', { run: ask() }), async () => {});
    const turns = workflows(cluster, turn, { store: memoryStateStore(), stateLoss: 'accepted' });
    cluster.entities(
      actor(protocol('feed', { latest: view<void, number>() }), { on: {}, views: { latest: () => 1 } }),
    );
    await turns.get('first').run(undefined, { subject: 'ada' });
    for (const [at, subject] of ['ada', 'ada', 'bob'].entries())
      await turns.get(`later-${at}`).start(undefined, { subject, label: 'acme', afterMs: 3_600_000 });
    const browser = await launch();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
    await page.context().addCookies([{ name: 'session', value: 'ann', url }]);
    await page.goto(`${url}/#/workflows?kind=turn&state=done`);
    await page.getByLabel('Started by').fill('ada');
    await click('Filter');
    await page.getByRole('link', { name: 'sleeping 2' }).click();
    await page.getByText('2 matching runs').waitFor();
    await click('Cancel all matching');
    await page.getByLabel('Type the workflow name').fill('turn');
    await page.getByLabel('Reason').fill('erased');
    await expectReadable(page);
    await click('Confirm');
    await page.getByRole('link', { name: 'cancelled 2' }).waitFor();
    await page.goto(`${url}/#/workflows?kind=turn&state=sleeping&label=acme`);
    await page.getByText('1 matching run.').waitFor();
    await page.goto(`${url}/#/entity?kind=feed&id=1`);
    await page.getByText('latest (view)').waitFor({ state: 'attached' });
  },
);
