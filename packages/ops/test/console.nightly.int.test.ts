// Tests the console's views in a browser, against a real node.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect, createServer as createTunnel } from 'node:net';
import { ask, durable, memoryStateStore, protocol } from '@actor/core';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startBankNode } from './bank.int.ts';
import { hasChromium, launch } from './chromium.int.ts';
import { expectReadable } from './readable.int.ts';
import { authenticate, key, startShopNode } from './shop.int.ts';

let browser: Browser;
beforeAll(async () => {
  if (hasChromium) browser = await launch();
});
afterAll(() => browser?.close());

/** Opens a page with a fake clock, so that `page.clock.runFor` triggers the next poll immediately. */
async function open(address: string): Promise<Page> {
  const context = await browser.newContext({ timezoneId: 'UTC' });
  const errors: unknown[] = [];
  context.on('weberror', (error) => errors.push(error.error()));
  onTestFinished(async () => {
    await context.close();
    expect(errors).toEqual([]);
  });
  await context.clock.install();
  const page = await context.newPage();
  await page.goto(address);
  return page;
}

const card = (page: Page, name: string) => page.getByRole('region', { name, exact: true });
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const order7 = '#/entity?kind=order&id=7';
/** A second line. An order's first event is stored as a snapshot, so its history starts with the second. */
const pad = { sku: 'pad', qty: 1, ship: 'post' } as const;

describe.runIf(hasChromium)('the console', () => {
  test('the console opens an entity by id, calls it through a form, and shows the resulting changes', async () => {
    const { url, orders } = await startShopNode('dev');
    await orders.get('7').ask.add(pad);
    const page = await open(`${url}/#key=${key}`);
    await page.getByRole('link', { name: 'Find' }).click();
    await page.getByLabel('Id', { exact: true }).fill('7');
    await press(page, 'Open');
    await card(page, 'State').getByText('secret pen').waitFor();
    expect(page.url()).toBe(`${url}/${order7}`);
    await page.getByLabel('sku').fill('ink');
    await press(page, 'Send');
    await card(page, 'Call').getByText('The payload is not valid: qty').waitFor();
    await page.getByLabel('qty').fill('3');
    await page.getByLabel('by (optional)').fill('2026-01-31T09:00');
    await page.getByLabel('ship').selectOption('courier');
    await press(page, 'Send');
    await card(page, 'Call').getByText('operator: "developer"').waitFor();
    await card(page, 'History')
      .getByText('lines[2] added { sku: "ink", qty: 3, by: 2026-01-31T09:00:00.000Z, ship: "courier" }')
      .waitFor();
    await page.getByRole('button', { name: 'Show state after this event' }).last().click();
    expect(await card(page, 'History').locator('pre').innerText()).toMatch(/^(?!.*ink).*secret pen.*pad/s);

    await page.getByLabel('When').selectOption({ index: 1 });
    await page.getByLabel('Seconds', { exact: true }).fill('3600');
    await press(page, 'Set reminder');
    await card(page, 'Reminders').getByText('add is due at').waitFor();
    await expectReadable(page);
    await press(page, 'Delete add');
    await card(page, 'Reminders').getByText('No reminders.').waitFor();
    expect(await orders.reminders('7')).toEqual([]);
  });

  test('the console retries and deletes dead letters, and shows collections and pending messages', async () => {
    const notes = Array.from({ length: 21 }, (_, at) => `<b>note ${at + 1}</b>`);
    const { url, accounts, script } = await startBankNode(notes);
    const page = await open(`${url}/#key=ann`);
    await page.getByText('21 outbox messages in the store of account@a failed').first().waitFor();
    await page.getByRole('link', { name: 'Dead letters' }).click();
    await card(page, 'Items').getByText('<b>note 1</b>').waitFor();
    await expectReadable(page);
    await press(page, 'Next page');
    await card(page, 'Items').getByText('<b>note 21</b>').waitFor();
    await press(page, 'Discard');
    await press(page, 'Confirm');
    await page.getByText('20 dead letters.').waitFor();
    script.isOpen = true;
    await page.getByRole('button', { name: 'Retry', exact: true }).first().click();
    await press(page, 'Confirm');
    await expect.poll(() => script.credited).toEqual([notes[0]]);

    script.failures = Infinity;
    await accounts.get('ada').ask.pay({ to: 'ada', note: 'late' });
    await page.getByRole('link', { name: 'account/ada' }).first().click();
    await card(page, 'Collections').getByText('<b>note 20</b>').waitFor();
    await press(page, 'Next page');
    await card(page, 'Collections').getByText('late').waitFor();
    const retryButtons = async (): Promise<number> => {
      await press(page, 'Refresh');
      return page.getByRole('button', { name: 'Retry now' }).count();
    };
    await expect.poll(retryButtons, { timeout: 20_000, interval: 300 }).toBe(1);
    await expectReadable(page);
    await page.getByLabel('type the entity id').fill('ada');
    await press(page, 'Retry now');
    await page.getByText('Requested another attempt.').waitFor();
  });

  test('the Find view searches by index fields, pages through the results, and keeps the search in the URL', async () => {
    const { url, orders } = await startShopNode('dev');
    const by = (day: number) => new Date(Date.UTC(2026, 0, day));
    for (let qty = 1; qty <= 60; qty += 1)
      await orders.get(`n${qty}`).ask.add({ sku: '12', qty, by: by(qty), ship: 'post' });
    const page = await open(`${url}/#key=${key}`);
    const ids = async (total: string) => {
      await page.getByText(`${total} found.`).waitFor();
      return page.locator('#view td a').allInnerTexts();
    };
    await page.getByRole('link', { name: 'Find' }).click();
    expect(await ids('61')).toHaveLength(50);
    await page.getByLabel(/^qty/).fill('5..60');
    await press(page, 'Find');
    await page.getByText('To filter by qty with this index, enter a single value for sku.').waitFor();
    await page.getByLabel(/^sku/).fill('12');
    await page.getByLabel('Order').selectOption('descending');
    await press(page, 'Find');
    expect((await ids('56'))[0]).toBe('n60');
    await page.getByRole('link', { name: 'Next page' }).click();
    await page.reload();
    expect(await ids('56')).toEqual(['n10', 'n9', 'n8', 'n7', 'n6', 'n5']);
    expect(await page.getByLabel(/^qty/).inputValue()).toBe('5..60');
    await page.getByLabel('Index').selectOption('by');
    await page.getByLabel('by before').fill('2026-01-03T00:00');
    await press(page, 'Find');
    expect(await ids('2')).toEqual(['n2', 'n1']);
    await expectReadable(page);
  });

  test('the Find view finds a value of any type, whatever the first entities hold', async () => {
    const { url, cluster } = await startShopNode('dev');
    type Fields = { code: string | number | null; paid: Date | null };
    const invoice = durable(protocol('invoice', { set: ask<Partial<Fields>>() }), {
      state: (): Fields => ({ code: null, paid: null }),
      on: { set: ({ state }, fields) => void Object.assign(state, fields) },
    });
    const invoices = cluster.entities(invoice, {
      store: memoryStateStore(),
      stateLoss: 'accepted',
      index: { fields: (state) => state, lists: [['code'], ['paid']] },
    });
    for (let at = 0; at < 50; at += 1) await invoices.get(`a${at}`).ask.set({ code: at });
    await invoices.get('y').ask.set({ code: '7' });
    await invoices.get('z').ask.set({ code: '20260001', paid: new Date(0) });
    const page = await open(`${url}/#key=${key}`);
    await page.evaluate(`location.hash = '#/find?kind=invoice'`);
    const ids = () => expect.poll(() => page.locator('#view td a').allInnerTexts(), { timeout: 20_000 });
    const search = async (label: string, text: string): Promise<void> => {
      await page.getByLabel(label, { exact: true }).fill(text);
      await press(page, 'Find');
    };
    await search('code', '20260001');
    await ids().toEqual(['z']);
    await search('code', '7');
    await ids().toEqual(['a7']);
    await page.getByRole('link', { name: 'code: "7"' }).click();
    await ids().toEqual(['y']);
    await page.getByLabel('Index').selectOption('paid');
    await search('paid before', '2026-01-01T00:00');
    await ids().toEqual(['z']);
  });

  test('the second click of a double click, and a key that is held down, change nothing', async () => {
    const { url, orders } = await startShopNode('dev');
    for (const name of ['a', 'b'])
      await orders.remind('7', name, { afterMs: 1e9 }, { name: 'fail', payload: '' });
    const page = await open(`${url}/#key=${key}`);
    await page.evaluate(`location.hash = '${order7}'`);
    const changes: string[] = [];
    page.on('request', (request) => void changes.push(...(/Call$|forget$/.exec(request.url()) ?? [])));
    const secondClick = (name: string) =>
      page.getByRole('button', { name, exact: true }).dispatchEvent('click', { detail: 2 });

    await page.getByLabel('qty').fill('1');
    await page.keyboard.down('Enter');
    await card(page, 'Call').getByText('returned a reply').waitFor();
    await page.keyboard.down('Enter');
    await page.keyboard.up('Enter');
    await secondClick('Send');
    await secondClick('Delete a');
    await press(page, 'Delete b');
    await page.getByRole('button', { name: 'Delete b' }).waitFor({ state: 'detached' });
    expect(changes).toEqual(['Call', 'forget']);
  });

  test('every view shows user-supplied HTML as plain text', async () => {
    const markup = '<img src=x onerror=alert(1)>#?&/%';
    const { url, orders } = await startShopNode('dev');
    await orders.get(markup).ask.add(pad);
    await orders.get(markup).ask.add({ sku: markup, qty: 1, ship: 'post' });
    await orders.remind(markup, markup, { afterMs: 1e9 }, { name: 'fail', payload: { [markup]: markup } });
    await orders
      .get(markup)
      .ask.fail(markup)
      .catch(() => {});
    const page = await open(`${url}/#key=${key}`);
    const expectText = async (): Promise<void> => {
      expect(await page.locator('img').count()).toBe(0);
      await expectReadable(page);
    };
    await page.getByRole('link', { name: 'Errors' }).click();
    await page.getByText(`Error: ${markup}`).first().waitFor();
    await expectText();
    await page.getByRole('link', { name: `order/${markup}` }).click();
    for (const name of ['State', 'History', 'Reminders', 'Errors'])
      await card(page, name).getByText(markup).first().waitFor();
    await expectText();
    await page.getByRole('link', { name: 'order', exact: true }).click();
    await page.getByRole('link', { name: markup }).waitFor();
    await expectText();
    await page.getByRole('link', { name: 'All reminders' }).click();
    await page.getByRole('link', { name: `order/${markup}` }).waitFor();
    await expectText();
  });

  test('in development, an open console tab keeps its form input and updates after the node restarts', async () => {
    const first = await startShopNode('dev');
    const page = await open(`${first.url}/#key=${key}`);
    await page.getByText('No problems found').first().waitFor();
    expect(page.url()).toBe(`${first.url}/`);
    const second = await page.context().newPage();
    await second.goto(`${first.url}/${order7}`);
    await second.getByLabel('sku').fill('half typed');
    const otherBrowser = await open(`${first.url}/${order7}`);
    await otherBrowser.getByText('Open the link that "actor-ops dev" printed').waitFor();
    expect(await otherBrowser.content()).not.toContain('secret');

    await first.cluster.stop();
    const { orders } = await startShopNode('dev', Number(new URL(first.url).port));
    await orders.get('7').ask.add({ sku: 'after the restart', qty: 1, ship: 'post' });
    await second.clock.runFor(2_000);
    await card(second, 'History').getByText('after the restart').first().waitFor();
    expect(await second.getByLabel('sku').inputValue()).toBe('half typed');
  });

  test('in production, the entity page requires the `read` permission, and a typed confirmation before a call', async () => {
    const token = 'a token of sixteen bytes or more';
    const { url, orders, lines, writes } = await startShopNode({ token, authenticate });
    await orders.get('7').ask.add(pad);
    const page = await open(`${url}/${order7}`);
    const signIn = async (given: string): Promise<void> => {
      await page.getByLabel('token').fill(given);
      await page.keyboard.press('Enter');
    };
    await signIn(token);
    await page.getByText('requires the "read" permission').waitFor();
    expect(await card(page, 'Call').count()).toBe(0);
    await press(page, 'Enter a token');
    await signIn('ann');
    for (const [name, text] of [
      ['State', 'secret pen'],
      ['History', 'added'],
      ['Reminders', 'No reminders'],
      ['Errors', 'No errors'],
    ] as const)
      await card(page, name).getByText(text).first().waitFor();
    const logged = lines.length;
    for (let polls = 0; polls < 2; polls += 1)
      await Promise.all([page.waitForResponse('**/cluster.json'), page.clock.runFor(2_000)]);
    expect(lines).toHaveLength(logged);

    await page.getByLabel('qty').fill('1');
    await press(page, 'Send');
    await page.getByText('Nothing was sent').waitFor();
    await expectReadable(page);
    await page.keyboard.type('7');
    await press(page, 'Send');
    await card(page, 'Call').getByText('operator: "ann"').waitFor();
    expect(await writes()).toBe(3);

    let sent = 0;
    await page.route('**/console/reliableCall', (route) => ((sent += 1), route.abort()));
    await press(page, 'Send');
    await page.getByText('The request may still have been applied').waitFor();
    await page.clock.runFor(30_000);
    expect(sent).toBe(1);
  });

  test('a call is applied only once when its connection breaks and the browser resends it', async () => {
    const { url, writes } = await startShopNode('dev');
    // This tunnel acts like `ssh -L`, and drops the connection instead of forwarding the first reply to a
    // call.
    let isBroken = false;
    const tunnel = createTunnel((clientSocket) => {
      const serverSocket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => {});
      clientSocket.on('error', () => {}).pipe(serverSocket);
      serverSocket.on('end', () => clientSocket.end());
      serverSocket.on('data', (bytes) => {
        if (isBroken || !bytes.includes('"answered"')) return void clientSocket.write(bytes);
        isBroken = true;
        clientSocket.destroy();
      });
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void tunnel.close());
    await once(tunnel, 'listening');
    const page = await open(`http://127.0.0.1:${(tunnel.address() as AddressInfo).port}/#key=${key}`);
    await page.evaluate(`location.hash = '${order7}'`);
    await page.getByLabel('qty').fill('1');
    await press(page, 'Send');
    await page.getByText(/returned a reply|may (still )?have been applied/).waitFor();
    expect([isBroken, await writes()]).toEqual([true, 2]);
  });

  test.each(['dev', 'cookie'] as const)(
    "a page on another site can't read or call entities (%s)",
    async (access) => {
      const { url, writes } = await startShopNode(access === 'dev' ? access : { authenticate });
      const other = createServer((_, response) => response.end('another page')).listen(0, '127.0.0.1');
      onTestFinished(() => void other.close());
      await once(other, 'listening');
      const own = await open(access === 'dev' ? `${url}/#key=${key}` : 'about:blank');
      await own.context().addCookies([{ name: 'session', value: 'ann', url }]);
      await own.goto(`${url}/${order7}`);
      await card(own, 'State').getByText('secret pen').waitFor();
      const page = await own.context().newPage();
      await page.goto(`http://127.0.0.1:${(other.address() as AddressInfo).port}`);
      const body = JSON.stringify({
        kind: 'order',
        id: '7',
        confirm: '7',
        message: 'add',
        payload: { sku: '', qty: 1, ship: 'post' },
      });
      for (const name of ['entity', 'call'])
        for (const mode of ['cors', 'no-cors']) {
          const sent = JSON.stringify({
            method: 'POST',
            mode,
            body,
            credentials: 'include',
            headers: { 'content-type': 'application/json' },
          });
          expect(
            await page.evaluate(
              `fetch('${url}/console/${name}', ${sent}).then((one) => one.text(), () => '')`,
            ),
          ).toBe('');
        }
      expect(await writes()).toBe(1);
    },
  );
});
