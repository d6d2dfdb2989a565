// Tests the console in a browser with the long ids, long errors and large states of a real incident. Set
// SCREENSHOTS to a folder to get a picture of each page.

import { createHash } from 'node:crypto';
import { ask, durable, memoryStateStore, protocol, refuse, tell } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import type { Page } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type ConsoleRoute, linkTo } from '../src/page/route.ts';
import { hasChromium, launch } from './chromium.int.ts';
import { expectReadable } from './readable.int.ts';
import { authenticate, startShopNode } from './shop.int.ts';
import { lostNode, stuckHandler } from './snapshots.ts';

const hash = (seed: number): string => createHash('sha256').update(`${seed}`).digest('hex');
const longId = (at: number): string => `stadtwerke_muenchen/${hash(at)}`;
const subject = 'alexandra.konstantinopoulou+oncall@operations.example.com';
const label = 'tenant:<b>0b9e6c1a-7f3d-4c1d-9a55-3e2f8d1c7b64</b>';
const longError = (at: number): string =>
  `HTTP 503 from https://firmware.example.com/v2/images/${hash(at)}: upstream connect error, request ${at}`;
const storage = () => ({ store: memoryStateStore(), stateLoss: 'accepted' }) as const;

async function openConsole() {
  const { url, cluster } = await startShopNode({ authenticate });
  const browser = await launch();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1_366, height: 768 } });
  await page.context().addCookies([{ name: 'session', value: 'ann', url }]);
  return {
    cluster,
    page,
    open: (route?: ConsoleRoute) => page.goto(`${url}/${route ? linkTo(route) : '#/'}`),
  };
}

/** Waits for the text, and checks that the whole page is in sight. */
async function expectPage(page: Page, name: string, text: string | RegExp): Promise<void> {
  await page.getByText(text).filter({ visible: true }).first().waitFor();
  await page.getByText('Loading…').first().waitFor({ state: 'hidden' });
  const folder = process.env['SCREENSHOTS'];
  if (folder) await page.screenshot({ path: `${folder}/${name}.png`, fullPage: true });
  await expectReadable(page);
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize({ width: 1_366, height: 768 });
}

describe.runIf(hasChromium)('the console during an incident', () => {
  test("it leads from a cause to its runs, and from a run to its user's runs in all states", async () => {
    const { cluster, page, open } = await openConsole();
    const Update = protocol('firmware-update', { run: ask<number, void>() });
    const install = (at: number): void => {
      if (at < 6) throw new Error(at < 4 ? longError(at) : 'The <b>signature</b> is invalid.');
    };
    const update = workflow(Update, (run, at) =>
      run.step('downloadAndVerifyImage', () => install(at), { retry: { max: 0 } }),
    );
    const updates = workflows(cluster, update, storage());
    for (const at of [0, 1, 2, 3, 4, 5])
      await expect(
        updates.get(longId(at)).run(at, { subject: at < 3 ? subject : 'bob', label }),
      ).rejects.toThrow('stuck');
    await updates.get(longId(6)).run(6, { subject, label });
    await updates.get(longId(7)).start(7, { subject, label, afterMs: 100_000_000 });
    const follow = (name: string) => page.getByRole('link', { name, exact: true }).click();

    await open();
    await expectPage(page, 'overview', '6 runs of firmware-update are stuck');
    await follow('Stuck runs');
    await expectPage(page, 'stuck-runs', '4 runs');
    expect(await page.getByRole('region', { name: 'Causes' }).innerText()).toMatch(
      /4 runs\s+downloadAndVerifyImage\s+HTTP 503 .*request \*\s+2 runs.*<b>signature/s,
    );
    await follow('4 runs');
    await page.getByText('4 matching runs').waitFor();
    // A cause could also contain HTTP 402, so an action needs a selection or the operator's own filter.
    const actions = page.getByRole('button', { name: /^(Retry|Cancel) / });
    expect(await actions.allInnerTexts()).toEqual([]);
    await page.getByRole('checkbox').first().check();
    expect(await actions.allInnerTexts()).toEqual(['Retry 1 selected', 'Cancel 1 selected']);
    await page.getByLabel('Error contains').fill('HTTP 503');
    await page.getByRole('button', { name: 'Filter' }).click();
    await page.getByRole('button', { name: 'Retry all matching' }).click();
    await expectPage(page, 'one-cause', 'Retry 4 stuck runs');
    await follow(longId(0));
    await expectPage(page, 'run', `Label: ${label}`);
    await follow(subject);
    await expectPage(page, 'runs-of-a-user', 'all 5');
    expect(await page.locator('#view td:nth-child(2)').allInnerTexts()).toEqual([
      'stuck',
      'stuck',
      'stuck',
      'sleeping',
      'done',
    ]);
    await follow('Errors');
    await expectPage(page, 'errors', 'Stack trace');

    await follow('Find');
    await expectPage(page, 'find-runs', '8 found');
    const types = page.getByRole('navigation', { name: 'Entity types' }).getByRole('link');
    expect(await types.allInnerTexts()).toEqual(['firmware-update', 'order']);
    await page.getByText('Internal types').click();
    expect(await types.allInnerTexts()).toContain('workflow-limit');
  });

  test("a waiting parent's page names its child, and links to the stuck run below it", async () => {
    const { cluster, page, open } = await openConsole();
    const Wave = protocol('wave', { run: ask<number, void>() });
    const wave = workflow(Wave, async (run, left) => {
      if (left > 0) await run.child('next', Wave, left - 1);
      else await run.step('flash', () => Promise.reject(new Error(longError(0))), { retry: { max: 0 } });
    });
    const waves = workflows(cluster, wave, storage());
    await waves.get(longId(0)).start(2, { subject, label });
    await expect.poll(() => waves.count({ where: { state: 'stuck' } }), { timeout: 30_000 }).toBe(1);

    await open({ view: 'entity', kind: 'wave', id: longId(0) });
    await expectPage(page, 'parent', 'is stuck at "flash"');
    const children = page.getByRole('region', { name: 'Child runs' });
    expect(await children.innerText()).toMatch(/2 levels down\) is stuck .*HTTP 503.* is waiting/s);
    await children.getByRole('link').first().click();
    await page.getByText('Child of').waitFor();
    expect(await page.getByRole('button', { name: 'Retry run' }).isVisible()).toBe(true);
    expect(await children.isVisible()).toBe(false);
  });

  test('it folds a large state, keeps an opened fold across a change, and shows wide indexes and dead letters', async () => {
    const { cluster, page, open } = await openConsole();
    const Charger = protocol('charger', {
      read: ask<number, void, { down: { why: string } }>(),
      /** Its handler uses a refusal that it doesn't declare, which makes the message a dead letter. */
      report: tell<string>(),
    });
    const charger = durable(Charger, {
      state: () => ({ readings: [] as { wattHours: number }[], certificate: hash(0).repeat(30), limit: 32 }),
      on: {
        read(ctx, count) {
          ctx.state.readings = Array.from({ length: count }, (_, wattHours) => ({ wattHours }));
          ctx.outbox(Charger, longId(1)).tell.report(hash(2));
        },
        report() {
          throw refuse(Charger, 'down', { why: longError(1) });
        },
      },
    });
    const fields = () =>
      Object.fromEntries(
        Array.from({ length: 10 }, (_, at) => [`serialOfModule${at}`, hash(at).slice(0, 28)]),
      );
    const chargers = cluster.entities(charger, {
      ...storage(),
      index: { fields, lists: [['serialOfModule0']] },
    });
    const [kind, id] = ['charger', longId(0)];
    await chargers.get(id).ask.read(2_000);
    await cluster.askConsole('remind', {
      kind,
      id,
      name: `silence:${hash(3)}`,
      message: 'report',
      payload: hash(4),
      time: { afterMs: 3_600_000 },
    });

    await open({ view: 'entity', kind, id });
    await expectPage(page, 'large-state', 'limit: 32');
    const state = page.getByRole('region', { name: 'State' }).locator('pre').first();
    expect((await state.innerText()).length).toBeLessThan(300);
    await state.getByRole('button', { name: '2,000 items' }).click();
    await chargers.get(id).ask.read(2_001);
    await page.getByRole('button', { name: 'Refresh' }).click();
    await state.getByRole('button', { name: '2,001 items' }).waitFor();
    expect(await state.innerText()).toContain('wattHours: 2000');

    await open({ view: 'find', kind });
    await expectPage(page, 'find', 'serialOfModule9');
    await open({ view: 'reminders', kind });
    await expectPage(page, 'reminders', 'is due at');
    await open({ view: 'failed' });
    await expectPage(page, 'dead-letters', 'upstream connect error');
  });

  test('the Overview has every column in sight with long names of nodes, versions and entities', async () => {
    const { page, open } = await openConsole();
    const { nodes = [], ...rest } = stuckHandler(0);
    const links = lostNode(0).nodes?.[0]?.links;
    const body = JSON.stringify({
      ...rest,
      nodes: nodes.map((node, at) => (at === 0 ? { ...node, links } : node)),
    })
      .replaceAll('node-', `fleet_production_${hash(0).slice(0, 24)}_`)
      .replaceAll('2.4.1', hash(1).slice(0, 40))
      .replaceAll(/(?<=cart\/|order\/)/g, longId(2));
    await page.route('**/cluster.json*', (route) => route.fulfill({ body }));
    await open();
    await expectPage(page, 'overview-long-names', 'Waiting callers');
  });
});
