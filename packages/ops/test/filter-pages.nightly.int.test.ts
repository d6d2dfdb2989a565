// Tests the filters of runs and dead letters in a browser.

import { expect, onTestFinished, test } from 'vitest';
import { hasChromium, launch } from './chromium.int.ts';
import { startNodeWithDeadLetters } from './failed-messages.int.ts';
import { startNodeWithStuckRuns } from './many-runs.int.ts';
import { expectReadable } from './readable.int.ts';

async function open(url: string, hash: string) {
  const browser = await launch();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ timezoneId: 'Asia/Tokyo' });
  await page.context().addCookies([{ name: 'session', value: 'ann', url }]);
  await page.goto(`${url}/${hash}`);
  return { page, click: (name: string) => page.getByRole('button', { name, exact: true }).click() };
}

test.runIf(hasChromium)(
  'the Workflows view filters by step and local time, and counts and retries the matches of all pages',
  async () => {
    const { url, invoices, retried } = await startNodeWithStuckRuns(110);
    await invoices.get('0').ask.set({ sinceMs: 60_000 });
    const { page, click } = await open(url, '#/workflows?kind=invoice&state=stuck&since=soon');
    await page.getByText('"since" must be a time').waitFor();
    expect(await page.getByRole('button', { name: 'Retry all' }).count()).toBe(0);
    await page.getByLabel('Step').fill('pay');
    await page.getByLabel('Before').fill('1970-01-01T09:01');
    await click('Filter');
    await page.getByText('54 matching runs.').waitFor();
    expect(decodeURIComponent(page.url())).toContain('before=1970-01-01T00:01:00.000Z');
    await page.getByRole('link', { name: 'Next page' }).click();
    await expect.poll(() => page.getByRole('checkbox').count()).toBe(4);
    expect(await page.getByLabel('Before').inputValue()).toBe('1970-01-01T09:01');
    await click('Retry all matching');
    await page.getByLabel('Type the workflow name').fill('invoice');
    await expectReadable(page);
    await click('Confirm');
    await page.getByText('54 retried.').waitFor();
    await page.getByText('0 matching runs.').waitFor();
    expect(retried).toHaveLength(54);
  },
);

test.runIf(hasChromium)(
  'the console filters dead letters, and retries the matches of all pages once after a confirmation',
  async () => {
    const { url, script, countLetters } = await startNodeWithDeadLetters(25);
    const { page, click } = await open(url, '#/failed');
    await page.getByText('27 dead letters.').waitFor();
    await click('Retry all');
    await page.getByText('Retry 27 dead letters?').waitFor();
    await click('Back');
    await page.getByLabel('Entity type').fill('mail');
    await page.getByLabel('Message or reminder').fill('send');
    await page.getByLabel('Error contains').fill('<b>smtp</b>');
    await click('Filter');
    await page.getByText('25 dead letters.').waitFor();
    await click('Retry all matching');
    await page.getByLabel('Type "retry"').fill('retry');
    await expectReadable(page);
    expect(script.handled).toEqual([]);
    script.refused = [0];
    await click('Confirm');
    await page.getByText('25 retried.').waitFor();
    await expect.poll(() => script.handled).toEqual(Array.from({ length: 25 }, (_, at) => at));
    await expect.poll(() => countLetters()).toBe(3);
  },
);
