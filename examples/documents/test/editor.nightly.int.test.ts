// End-to-end tests of the editor in Chromium, on three real nodes. The tests of each backend run in order and share a
// document. `SCREENSHOTS=folder` saves what the owner sees.
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Browser, Page, Route } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { hasChromium, launch } from '../../../packages/ops/test/chromium.int.ts';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { type Demo, startDemo, until } from '../../chat/test/demo.int.ts';

const example = fileURLToPath(new URL('..', import.meta.url));
const textOf = (page: Page) => page.innerText('#editor .ql-editor');
const wordsIn = async (page: Page): Promise<string[]> => (await textOf(page)).match(/[ab]\d+;/g) ?? [];
const waitForStatus = (page: Page, status: string) =>
  page.waitForSelector(`#status[data-status="${status}"]`);

/** A page script that pastes a picture, as the clipboard would. */
const pasteScript = `(async () => {
  const canvas = Object.assign(document.createElement('canvas'), { width: 640, height: 170 });
  const pen = canvas.getContext('2d');
  pen.fillStyle = '#edebff';
  pen.fillRect(0, 0, 640, 170);
  pen.fillStyle = '#5b4fe9';
  [28, 44, 38, 62, 74, 68, 96, 112, 130].forEach((height, at) => pen.fillRect(40 + at * 64, 150 - height, 44, height));
  const clipboardData = new DataTransfer();
  clipboardData.items.add(new File([await new Promise((done) => canvas.toBlob(done))], 'chart.png', { type: 'image/png' }));
  document.activeElement.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }));
})()`;

const backends = hasPostgres ? ['raft', 'postgres'] : ['raft'];

describe.skipIf(!hasChromium).each(backends)('the editor on %s', { timeout: 400_000 }, (BACKEND) => {
  let database: PostgresServer | undefined;
  let demo: Demo, browser: Browser, ann: Page, ben: Page;
  const errors: unknown[] = [];
  const typed: string[] = [];

  async function openTab(url: string): Promise<Page> {
    const page = await browser.newPage({ viewport: { width: 1_320, height: 800 } });
    page.setDefaultTimeout(150_000);
    page.on('pageerror', (error) => errors.push(error));
    await page.goto(url);
    await waitForStatus(page, 'saved');
    return page;
  }

  beforeAll(async () => {
    if (BACKEND === 'postgres') await (database = new PostgresServer()).start();
    demo = startDemo(example, { BACKEND, DATABASE_URL: database?.connectionString });
    const address = await demo.address();
    browser = await launch();
    ann = await openTab(address);
    await ann.selectOption('#link select', 'editor');
    await ann.waitForSelector('#link :text("with the link can edit, even")');
    ben = await openTab(ann.url());
    await ben.waitForSelector('.ql-editor h1');
  }, 400_000);

  afterAll(async () => {
    await Promise.all([browser?.close(), demo?.remove()]);
    await database?.remove();
  }, 60_000);

  /** Types numbered words in both tabs, each in its own paragraph, until the promise settles. */
  async function typeDuring(fault: () => Promise<unknown>): Promise<void> {
    let isOver = false;
    async function type(page: Page, name: string, paragraph: string): Promise<void> {
      await page.locator(`#editor ${paragraph}`).first().click();
      await page.keyboard.press('End');
      for (; !isOver; await pause(300)) {
        const word = `${name}${typed.length};`;
        typed.push(word);
        // Lines wrap at the spaces, so the End key never puts the caret inside a word.
        await page.keyboard.insertText(` ${word}`);
      }
    }
    const typists = Promise.all([type(ann, 'a', 'h1'), type(ben, 'b', 'h2')]);
    const count = typed.length;
    await until(async () => expect((await wordsIn(ben)).length).toBeGreaterThan(count + 4));
    await fault().finally(() => (isOver = true));
    await typists;
  }

  async function expectConvergence(): Promise<void> {
    await until(async () => expect((await wordsIn(ann)).toSorted()).toEqual(typed.toSorted()));
    await until(async () => expect(await textOf(ben)).toBe(await textOf(ann)));
  }

  test("editors see each other's named cursors and pasted images, and restore a version", async () => {
    await ann.click('#save');
    await ann.waitForSelector('#versions button');
    await ben.click('#editor li >> nth=-1');
    for (const key of ['End', 'Enter', 'Enter']) await ben.keyboard.press(key);
    await ben.evaluate(pasteScript);
    await ann.waitForSelector('#editor img[src^="data:image/png"]');
    await ben.dblclick('#editor strong');
    const name = (await ben.innerText('#members li:has-text("(you)") span >> nth=1')).replace(' (you)', '');
    await ann.waitForSelector(`.ql-cursor-name:text-is("${name}")`);
    await ann.waitForSelector('#members select');
    const { SCREENSHOTS } = process.env;
    if (SCREENSHOTS) await ann.screenshot({ path: join(SCREENSHOTS, `editor-${BACKEND}.png`) });

    await ann.click('#versions button');
    await ann.click('#restore');
    await ben.waitForSelector('#editor img', { state: 'detached' });
    expect(await textOf(ben)).toContain('Things to try');
  });

  test('an owner makes an editor read-only, removes them, and lets them back in', async () => {
    await ann.selectOption('#members select', 'reader');
    await waitForStatus(ben, 'read-only');
    expect(await ben.getAttribute('#editor .ql-editor', 'contenteditable')).toBe('false');
    await ann.selectOption('#members select', 'none');
    await ben.waitForSelector('#notice:has-text("no access")');
    await ben.waitForSelector('#documents a', { state: 'detached' });
    await ann.click('#removed-section summary');
    await ann.selectOption('#removed select', 'editor');
    await waitForStatus(ben, 'saved');
    await ben.waitForSelector('#documents a:text-is("Welcome")');
  });

  test('a version is not shown over another document, even if it arrives after the user has left', async () => {
    const page = await openTab(ann.url());
    const waitForTitle = (title: string) =>
      until(async () => expect(await page.inputValue('#title:enabled')).toBe(title));
    await page.click('#new');
    await waitForTitle('');
    await page.click('#save');
    await page.click('#versions button');
    await page.waitForSelector('#version[open]');
    await page.goBack();
    await waitForTitle('Welcome');
    expect(await page.isVisible('#version')).toBe(false);

    await page.goForward();
    await waitForTitle('');
    const held = new Promise<Route>((resolve) => void page.route(/versions\?id=/, resolve));
    await page.click('#versions button');
    const download = await held;
    await page.goBack();
    await waitForTitle('Welcome');
    await Promise.all([
      page.waitForEvent('requestfinished', (one) => one === download.request()),
      download.continue(),
    ]);
    // The next poll comes after the page has handled the download.
    await page.waitForRequest(/\/api\/documents\?/);
    expect(await page.isVisible('#version')).toBe(false);
    await page.close();
  });

  test("two editors converge when the document's node is killed while they type", async () => {
    await typeDuring(async () => {
      await ann.dispatchEvent('.node.home .kill:enabled', 'click');
      await ann.waitForSelector('.node[data-state="killed"]');
      await ann.waitForSelector('#deploy:enabled');
    });
    await expectConvergence();
  });

  test('two editors converge through a rolling deploy while they type', async () => {
    await typeDuring(async () => {
      await ann.dispatchEvent('#deploy:enabled', 'click');
      await until(async () => expect(await ann.locator('.node:has-text("up · v2")').count()).toBe(3));
    });
    await expectConvergence();
  });

  test('after all nodes and clients are killed at once, the document has every edit that another editor saw', async () => {
    const [url, count] = [ann.url(), typed.length];
    await typeDuring(async () => {
      await until(async () => expect((await wordsIn(ann)).length).toBeGreaterThan(count + 20));
      demo.killAll();
    });
    const seen = [
      ...(await wordsIn(ann)).filter((word) => word.startsWith('b')),
      ...(await wordsIn(ben)).filter((word) => word.startsWith('a')),
    ];
    // The nodes restart five seconds after the kill. No tab may survive to send them its edits again.
    await ann.waitForSelector('.node[data-state="killed"]');
    await Promise.all([ann.close(), ben.close()]);
    const readStatus = async () =>
      (await fetch(new URL('/demo', url))).json() as Promise<{ isBusy: boolean }>;
    expect(JSON.stringify(await readStatus())).not.toContain('"up"');
    await until(async () => expect((await readStatus()).isBusy).toBe(false));
    expect(seen.length).toBeGreaterThan(count);
    expect(await wordsIn(await openTab(url))).toEqual(expect.arrayContaining(seen));
    expect(errors).toEqual([]);
  });
});
