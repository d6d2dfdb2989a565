import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ClusterManager } from '@actor/cluster';
import { silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { admin } from '../src/index.ts';
import { loadConsolePage } from '../src/page/document.ts';
import { findProblems } from '../src/page/report.ts';
import type { Snapshot } from '../src/page/snapshot.ts';
import { hasChromium, launch } from './chromium.int.ts';
import { expectReadable } from './readable.int.ts';
import {
  cluster,
  fullMailbox,
  healthy,
  largeCluster,
  lostNode,
  node,
  partition,
  stuckHandler,
} from './snapshots.ts';

let browser: Browser;
let server: Server;
let url: string;
/** The fake node's next response: a snapshot, or an HTTP error status. */
let nextResponse: Snapshot | number;
let token: string | undefined;
const pages: Page[] = [];

beforeAll(async () => {
  if (!hasChromium) return;
  browser = await launch();
  const { body, policy } = await loadConsolePage();
  server = createServer(({ url: path, headers }, response) => {
    if (path === '/') {
      response.setHeader('content-type', 'text/html');
      return response.setHeader('content-security-policy', policy).end(body);
    }
    const status = token === undefined || headers.authorization === `Bearer ${token}` ? 200 : 401;
    return typeof nextResponse === 'number'
      ? response.writeHead(nextResponse).end()
      : response.writeHead(status).end(JSON.stringify(nextResponse));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
});

afterAll(async () => {
  await browser?.close();
  server?.closeAllConnections();
  server?.close();
});

afterEach(async () => {
  for (const page of pages.splice(0)) await page.close();
  token = undefined;
});

interface OpenedPage {
  readonly page: Page;
  /** The page errors and console messages that the browser reported. */
  readonly errors: string[];
  readonly requests: string[];
}

async function open(first: Snapshot | number, address = url): Promise<OpenedPage> {
  nextResponse = first;
  const page = await browser.newPage();
  pages.push(page);
  const errors: string[] = [];
  const requests: string[] = [];
  page.on('pageerror', (error) => errors.push(error.message));
  page.on('console', (message) => errors.push(message.text()));
  page.on('request', (request) => requests.push(request.url()));
  await page.clock.install();
  await page.goto(address);
  return { page, errors, requests };
}

/** Sets the next response, and advances the clock to the next poll. */
async function respondWith(page: Page, response: Snapshot | number): Promise<void> {
  nextResponse = response;
  const answered = page.waitForResponse('**/cluster.json');
  await page.clock.runFor(2_000);
  await answered;
}

const focused = (page: Page): Promise<string> =>
  page.locator(':focus').evaluate((element) => String(element.textContent || element.id));

/** Locates text in the list of problems or in its heading. */
const findInProblems = (page: Page, text: string | RegExp) => page.locator('main > section').getByText(text);

describe.runIf(hasChromium)("the console's Overview", () => {
  test('the Overview is readable on a phone and a desktop in both colour schemes, and contacts only its own node', async () => {
    const { page, errors, requests } = await open(healthy(0));
    await findInProblems(page, 'No problems found').waitFor();
    await expectReadable(page);
    for (const [seconds, scenario, first] of [
      [2, lostNode, 'node-2 was lost 16 seconds ago'],
      [4, partition, 'The cluster has no leader: writes are blocked'],
      [6, stuckHandler, 'A handler of cart/ada has been running for 54 s, with 3 asks waiting'],
      [8, fullMailbox, 'The mailbox of mailer has a backlog of 100,000 messages'],
      [10, largeCluster, 'node-100 is not responding'],
    ] as const) {
      await respondWith(page, scenario(seconds));
      await findInProblems(page, first).waitFor();
      await expectReadable(page);
      expect((await findInProblems(page, first).boundingBox())?.y).toBeLessThan(300);
    }
    expect(errors).toEqual([]);
    expect(new Set(requests)).toEqual(new Set([url, `${url}cluster.json`]));
  });

  test('every link and button is reachable with the Tab key and shows a focus outline', async () => {
    const { page } = await open(largeCluster(0));
    await findInProblems(page, 'node-100 is not responding').waitFor();
    const reached: string[] = [];
    for (;;) {
      await page.keyboard.press('Tab');
      const focus = page.locator(':focus-visible');
      if ((await focus.count()) === 0) break;
      reached.push(await focus.innerText());
      expect(await focus.evaluate((element) => element.checkVisibility())).toBe(true);
      const outline = await focus.evaluate((element) =>
        Number.parseFloat(element.ownerDocument.defaultView.getComputedStyle(element).outlineWidth),
      );
      expect(outline).toBeGreaterThan(1);
    }
    expect(reached).toEqual([
      'Skip to problems',
      ...['Overview ✖ 2', 'Find', 'Errors', 'Failed work'],
      ...['Members', 'Members'],
      ...['Show all 100', ...Array.from({ length: 8 }, (_, at) => `cart/user-${at}`), 'Show all 99'],
      ...['Show all 99', 'Show all 99', 'Show all 100', 'Show all 99'],
    ]);
  });

  test('a keyboard user can jump from a finding to its panel and expand the table', async () => {
    const { page } = await open(largeCluster(0));
    await findInProblems(page, 'node-100 is not responding').waitFor();
    // The page moves the focus on `hashchange`, which could otherwise fire after the next key press.
    await page.evaluate("window.moves = 0; addEventListener('hashchange', () => (window.moves += 1))");
    for (const moves of [1, 2]) {
      for (const key of ['Tab', 'Enter']) await page.keyboard.press(key);
      await expect.poll(() => page.evaluate('window.moves')).toBe(moves);
    }
    const members = page.getByRole('region', { name: 'Members' });
    expect(await members.evaluate((element) => element.matches(':focus'))).toBe(true);
    expect(await members.getByRole('rowheader').count()).toBe(8);
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    expect(await members.getByRole('rowheader').count()).toBe(100);
  });

  test('names that contain HTML are shown as plain text', async () => {
    const name = '<img src=x onerror=alert(1)>';
    const protocols = [{ protocol: name, actors: 1, waiting: 0, handled: 0, failed: 0 }];
    const run = { actor: `entity://cart/${name}`, message: name, forMs: 60_000 };
    const snapshot = cluster(0, [node(0, 0, ['node-1'], { nodeId: name, protocols, longRuns: [run] })], {
      clusterName: name,
      missing: [{ nodeId: name, why: name }],
    });
    const { page, errors, requests } = await open(snapshot);
    await findInProblems(page, `A handler of cart/${name}`).waitFor();
    expect(await page.getByText(name).count()).toBeGreaterThan(8);
    expect(await page.locator('img').count()).toBe(0);
    expect(errors).toEqual([]);
    expect(requests).toEqual([url, `${url}cluster.json`]);
  });

  test('the Overview draws the trends, and summarizes empty panels in one line', async () => {
    const trend = { stepMs: 6_000, handled: [60, 600, 6], failed: [6, 0, 0], p99Ms: [2, null, 40] };
    const { nodes = [], ...rest } = healthy(0);
    const { page } = await open({ ...rest, nodes: nodes.map((one) => ({ ...one, trend })) });
    await page.getByText('Messages/s 30 now, peak 300 in the last 18 s').waitFor();
    expect(await page.locator('#trends polyline').count()).toBe(3);
    expect(await page.locator('#empty-panels').innerText()).toBe('No stuck handlers, all links are up.');
    expect(await page.getByRole('region', { name: 'Links' }).count()).toBe(0);
  });

  test('an update preserves the focus, the selection and the scroll position', async () => {
    const { page } = await open(stuckHandler(0));
    await page.setViewportSize({ width: 390, height: 600 });
    const link = findInProblems(page, 'Stuck handlers and asks');
    await link.focus();
    const cell = page.getByRole('region', { name: 'Protocols' }).getByRole('rowheader', { name: 'cart' });
    await cell.scrollIntoViewIfNeeded();
    await cell.selectText();
    const before = await cell.boundingBox();
    const { nodes = [], ...rest } = stuckHandler(2);
    // A more severe finding is inserted at the top, which pushes the rest of the page down.
    const missing = ['node-8', 'node-9'].map((nodeId) => ({ nodeId, why: 'no answer within 2 seconds' }));
    await respondWith(page, { ...rest, nodes, missing });
    await findInProblems(page, '2 of 5 nodes are not responding').waitFor();
    expect(await link.evaluate((element) => element.matches(':focus'))).toBe(true);
    expect(await page.evaluate('String(getSelection())')).toBe('cart');
    const moved = ((await cell.boundingBox())?.y ?? 0) - (before?.y ?? 0);
    expect(Math.abs(moved)).toBeLessThan(2);
  });

  test('each new or resolved finding is announced to screen readers once', async () => {
    const { page } = await open(healthy(0));
    const liveRegion = page.getByRole('status');
    await liveRegion.getByText('No problems found').waitFor();
    await respondWith(page, stuckHandler(2));
    await liveRegion.getByText('A handler of cart/ada has been running for 50 s').waitFor();
    await respondWith(page, stuckHandler(4));
    await findInProblems(page, 'for 52 s').waitFor();
    expect(await liveRegion.innerText()).toContain('for 50 s');
    await respondWith(page, healthy(6));
    await liveRegion.getByText('Resolved: A handler of cart/ada').waitFor();
  });

  test('when the node stops responding, the page keeps the last data, marks it as stale, and recovers automatically', async () => {
    const { page } = await open(lostNode(0));
    await findInProblems(page, 'node-2 was lost').waitFor();
    await respondWith(page, 503);
    const alarm = page.locator('#alarm');
    await alarm
      .getByText(/has not responded for \d+ m?s .HTTP status 503.. The data below is from/)
      .waitFor();
    expect(await page.title()).toBe('? shop');
    expect(await findInProblems(page, 'Problems at the last update').isVisible()).toBe(true);
    expect(await findInProblems(page, 'node-2 was lost').isVisible()).toBe(true);
    await expectReadable(page);
    await respondWith(page, healthy(20));
    await findInProblems(page, 'No problems found').waitFor();
    expect(await alarm.isVisible()).toBe(false);
  });

  test("the page doesn't poll while its tab is hidden", async () => {
    const { page, requests } = await open(healthy(0));
    await findInProblems(page, 'No problems found').waitFor();
    const show = (isHidden: boolean): Promise<unknown> =>
      page.evaluate(
        `Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true }); document.dispatchEvent(new Event('visibilitychange'));`,
      );
    await show(true);
    const before = requests.length;
    await page.clock.runFor(60_000);
    expect(requests.length).toBe(before);
    nextResponse = lostNode(60);
    await show(false);
    await findInProblems(page, 'node-2 was lost').waitFor();
  });

  test("the page prompts for the token, and stores it only for the tab's session", async () => {
    token = 'a token of sixteen bytes or more';
    const { page, requests } = await open(healthy(0));
    const field = page.getByLabel('token');
    await field.waitFor();
    expect(await focused(page)).toBe('token-input');
    await expectReadable(page);
    await page.keyboard.type('another token €');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText('rejected this token').waitFor();
    await page.keyboard.type(token);
    await page.keyboard.press('Enter');
    await findInProblems(page, 'No problems found').waitFor();
    expect(await field.isVisible()).toBe(false);
    await page.reload();
    await findInProblems(page, 'No problems found').waitFor();
    expect(requests.filter((one) => one.includes('token'))).toEqual([]);
    expect(await page.evaluate('localStorage.length + document.cookie.length')).toBe(0);
  });

  test('a real node serves the console with data from the whole cluster', async () => {
    const fabric = memoryFabric();
    const config = { clusterName: 'shop', logger: silentLogger, transport: memory({ fabric }) };
    await using one = new ClusterManager({ ...config, nodeName: 'node-1' });
    const secret = 'a token of sixteen bytes or more';
    const endpoint = admin({ port: 0, token: secret });
    await one.open(endpoint);
    await one.start();
    await using two = new ClusterManager({ ...config, nodeName: 'node-2', joinAddresses: [one.address] });
    await two.start();
    // This assignment also checks that the node's type matches the type that the console expects.
    const snapshot: Snapshot = await one.inspectAll();
    expect(findProblems(snapshot)).toEqual([]);

    const { page, errors } = await open(0, `${endpoint.url}/`);
    await page.getByLabel('token').fill(secret);
    await page.keyboard.press('Enter');
    await page.getByText('2 of 2 nodes responding').waitFor();
    await findInProblems(page, 'No problems found').waitFor();
    // The browser itself logs the first 401 response.
    expect(errors).toEqual([expect.stringContaining('401')]);
    await one.stop();
    await page.clock.runFor(2_000);
    await page.locator('#alarm').getByText('has not responded for').waitFor();
  });
});
