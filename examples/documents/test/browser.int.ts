// Starts one node and one Chromium for a file of tests. Each user has a browser profile and a link of their own.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, vi } from 'vitest';
import { launch } from '../../../packages/ops/test/chromium.int.ts';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import { slowLink } from './slow-link.int.ts';

const timeout = 60_000;

export const until = <T>(check: () => T | Promise<T>): Promise<T> =>
  vi.waitFor(check, { timeout, interval: 50 });
export const waitForStatus = (page: Page, status: string) =>
  page.waitForSelector(`#status[data-status="${status}"]`);
export const waitForText = (page: Page, selector: string, text: string) =>
  until(async () => expect(await page.innerText(selector)).toContain(text));

export async function type(page: Page, text: string): Promise<void> {
  await page.click('#editor .ql-editor[contenteditable="true"]');
  await page.keyboard.press('Control+End');
  await page.keyboard.type(text);
}

const pasteScript = (fill: string) => `{
  const clipboardData = new DataTransfer();
  ${fill};
  const editor = document.querySelector('#editor .ql-editor');
  editor.focus();
  editor.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }));
}`;

/** Pastes a GIF of one pixel, which is padded to the size and may claim another type. */
export const pasteFile = (page: Page, bytes: number, mediaType = 'image/gif') =>
  page.evaluate(
    pasteScript(`
      const gif = Uint8Array.from(atob('R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs='), (c) => c.charCodeAt(0));
      clipboardData.items.add(new File([gif, new Uint8Array(${bytes})], 'file', { type: '${mediaType}' }))`),
  );

export const pasteHtml = (page: Page, html: string) =>
  page.evaluate(pasteScript(`clipboardData.setData('text/html', ${JSON.stringify(html)})`));

export async function screenshot(page: Page, name: string): Promise<void> {
  const { SCREENSHOTS } = process.env;
  if (SCREENSHOTS) await page.screenshot({ path: join(SCREENSHOTS, `${name}.png`) });
}

/** Returns functions that open tabs. A test fails if one of its tabs has thrown an error. */
export function useEditor() {
  let browser: Browser, address: string, stop: () => Promise<void>;

  beforeAll(async () => {
    const [PORT, ADMIN_PORT] = (await freePorts(2)).map(String);
    const cwd = mkdtempSync(join(tmpdir(), 'documents-test-'));
    const node = spawn(
      process.execPath,
      [fileURLToPath(new URL('../dist/server/node.js', import.meta.url))],
      {
        cwd,
        env: { NODE_ENV: 'development', PORT, ADMIN_PORT },
        stdio: ['ignore', 'ignore', 'inherit'],
      },
    );
    const exited = once(node, 'exit');
    stop = async () => {
      node.kill('SIGKILL');
      await exited;
      rmSync(cwd, { recursive: true });
    };
    address = `http://127.0.0.1:${PORT}`;
    browser = await launch();
    await until(() => fetch(address));
  }, 2 * timeout);

  afterAll(() => Promise.all([browser?.close(), stop?.()]), timeout);

  async function visit(hash = '', initScript = '') {
    const [link, errors] = [await slowLink(address), [] as unknown[]];
    const profile = await browser.newContext({ viewport: { width: 1_320, height: 800 } });
    profile.setDefaultTimeout(timeout);
    profile
      .on('weberror', (error) => errors.push(error.error()))
      .on('dialog', (dialog) => void dialog.accept());
    await profile.addInitScript(initScript);
    onTestFinished(async () => {
      await profile.close();
      link.close();
      expect(errors).toEqual([]);
    });
    const page = await profile.newPage();
    await page.goto(link.origin + hash);
    return { page, link, profile };
  }

  /** A user with a new, empty document. */
  async function owner() {
    const user = await visit();
    await waitForText(user.page, '#editor', 'Write together');
    await user.page.click('#new');
    await waitForStatus(user.page, 'saved');
    return { ...user, hash: new URL(user.page.url()).hash };
  }

  /** The owner of a new document, and an editor who has joined it through its link. */
  async function pair() {
    const ann = await owner();
    await ann.page.selectOption('#link select', 'editor');
    await waitForStatus(ann.page, 'saved');
    const ben = await visit(ann.hash);
    await Promise.all([waitForStatus(ben.page, 'saved'), ann.page.waitForSelector('#members select')]);
    return [ann, ben] as const;
  }

  return { visit, owner, pair };
}
