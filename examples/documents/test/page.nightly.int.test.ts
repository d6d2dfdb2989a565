// Tests in Chromium that the page says what really happened, on a link that is slow or cut.
import * as prng from 'lib0/prng';
import type { Page, Request } from 'playwright-core';
import { describe, expect, test } from 'vitest';
import { hasChromium } from '../../../packages/ops/test/chromium.int.ts';
import {
  pasteFile,
  pasteHtml,
  screenshot,
  type,
  until,
  useEditor,
  waitForStatus,
  waitForText,
} from './browser.int.ts';

const editor = '#editor .ql-editor';
const statusOf = (page: Page) => page.innerText('#status');
const focusOf = (page: Page) =>
  page.evaluate<string>('document.activeElement.id || document.activeElement.className');

describe.skipIf(!hasChromium)('the page', { timeout: 200_000 }, () => {
  const { visit, owner, pair } = useEditor();

  test('a version has what was on the screen, although its photo was still on its way or was deleted since', async () => {
    const { page, link } = await owner();
    for (const [count, isDeleted] of [
      [1, false],
      [2, true],
    ] as const) {
      link.bytesPerSecond = 0;
      await type(page, 'before');
      await pasteFile(page, 2_400_000);
      await until(async () => expect(await page.locator('#editor img').count()).toBe(count));
      await page.dblclick('#save');
      await type(page, 'after');
      if (isDeleted) for (const key of ['Control+a', 'Delete']) await page.keyboard.press(key);
      expect([await statusOf(page), await page.innerText('#save')]).toEqual([
        'Saving…',
        'Saving the version…',
      ]);
      const sizes: number[] = [];
      page.on('request', (one) => one.method() === 'PUT' && sizes.push(one.postDataBuffer()?.length ?? 0));
      link.restore();
      await waitForStatus(page, 'saved');
      expect([await page.locator('#versions button').count(), sizes.length]).toEqual([count, count]);
      expect(sizes[0]).toBeLessThan(1_000);
      await page.click('#versions button >> nth=0');
      await page.click('#restore');
      expect(await page.locator('#editor img').count()).toBe(count);
      expect((await page.innerText(editor)).trim()).toBe('before'.repeat(count));
      await waitForStatus(page, 'saved');
    }
  });

  test('edits are not called saved in a silent cut, and arrive after the user has left the document', async () => {
    const [ann, ben] = await pair();
    ann.link.bytesPerSecond = 0;
    await type(ann.page, 'unsent');
    expect(await statusOf(ann.page)).toBe('Saving…');
    ann.link.cut();
    await waitForText(ann.page, '#status', 'Not saved yet');
    await ann.page.click('#documents a:has-text("Welcome")');
    await waitForText(ann.page, '#documents', 'Not saved yet');
    await screenshot(ann.page, 'offline');
    ann.link.restore();
    await waitForText(ben.page, editor, 'unsent');
    await until(async () => expect(await ann.page.innerText('#documents')).not.toMatch(/sav/i));
  });

  test("unsent edits, a title and the user's identity outlast the tab", async () => {
    const [ann, ben] = await pair();
    ann.link.cut();
    await ann.page.fill('#title', 'Plans');
    await type(ann.page, 'unsent');
    await ann.page.goto('about:blank');
    await ann.page.close();
    ann.link.restore();
    const page = await ann.profile.newPage();
    await page.goto(ann.link.origin);
    await waitForText(ben.page, editor, 'unsent');
    await page.click('#documents a:has-text("Plans")');
    await waitForStatus(page, 'saved');
    expect([await page.innerText(editor), await page.isVisible('#delete')]).toEqual(['unsent', true]);
  });

  test('the panel shows the stored access while a change is pending, and the last change wins', async () => {
    const [ann, ben] = await pair();
    // The first request reaches the server only after the second.
    const delayed = new Promise<Request>((resolve) => {
      void ann.page.route(/members/, (route) => (resolve(route.request()), ann.link.cut(), route.abort()), {
        times: 1,
      });
    });
    await ann.page.selectOption('#members select', 'none');
    const first = await delayed;
    await waitForStatus(ann.page, 'offline');
    expect(await ann.page.inputValue('#members select')).toBe('editor');
    expect(await ann.page.innerText('#members .pending')).toBe('Changing to “No access”…');
    await screenshot(ann.page, 'pending-access');
    await ann.page.selectOption('#members select', 'reader');
    ann.link.restore();
    await Promise.all([waitForStatus(ann.page, 'saved'), waitForStatus(ben.page, 'read-only')]);
    const late = await fetch(first.url(), { method: 'PUT', headers: first.headers() });
    expect([late.status, await ann.page.inputValue('#members select')]).toEqual([422, 'reader']);
  });

  test('edits that a user may no longer make are called not saved, until the user discards them', async () => {
    const [ann, ben] = await pair();
    ben.link.cut();
    await type(ben.page, 'too late');
    await ann.page.selectOption('#members select', 'reader');
    await waitForStatus(ann.page, 'saved');
    ben.link.restore();
    await waitForText(ben.page, '#notice', 'your latest edits are not saved');
    await ben.page.reload();
    await waitForText(ben.page, editor, 'too late');
    expect(await statusOf(ben.page)).toBe('Not saved');
    await ben.page.click('#discard');
    await waitForStatus(ben.page, 'read-only');
    expect((await ben.page.innerText(editor)).trim()).toBe('');
  });

  test('each pasted image is inserted or refused with a reason, and later typing is saved', async () => {
    const [{ page }, ben] = await pair();
    for (const mediaType of ['image/gif', 'image/webp']) await pasteFile(page, 100, mediaType);
    const refusals: [() => Promise<unknown>, string][] = [
      [() => pasteFile(page, 26e6), 'has room for 30.0 MB'],
      [() => pasteFile(page, 100, 'application/pdf'), 'Use the file of a PNG'],
      [() => pasteHtml(page, '<p>caption<img src="https://images.example/a.png"></p>'), 'links to a website'],
    ];
    for (const [paste, reason] of refusals) {
      await paste();
      await waitForText(page, '#message', reason);
      await page.click('#dismiss');
    }
    await type(page, ' typed');
    await waitForText(ben.page, editor, 'caption typed');
    expect(await ben.page.locator('#editor img').count()).toBe(2);
  });

  test('a message about a failure goes away when the user repeats the action, and not before', async () => {
    const { page } = await owner();
    await pasteFile(page, 100, 'application/pdf');
    await page.click('#save');
    await page.waitForSelector('#versions button');
    expect(await page.isVisible('#message')).toBe(true);
    await pasteFile(page, 100);
    await page.waitForSelector('#editor img');
    expect(await page.isVisible('#message')).toBe(false);

    await page.route(/versions\?id=/, (route) => route.abort(), { times: 1 });
    await page.click('#versions button');
    await waitForText(page, '#message', 'could not be loaded');
    await page.click('#versions button');
    await page.waitForSelector('#version[open]');
    expect(await page.isVisible('#message')).toBe(false);
  });

  test('a full document says how to go on, and that works', async () => {
    const [ann, ben] = await pair();
    ben.link.cut();
    for (const { page } of [ben, ann]) await pasteFile(page, 13e6);
    await ann.page.waitForSelector('#editor img');
    await waitForStatus(ann.page, 'saved');
    await type(ben.page, 'kept');
    ben.link.restore();
    await waitForText(ben.page, '#notice', 'This document is full');
    await screenshot(ben.page, 'full');
    // Undo removes the user's own image, wherever the other one has landed.
    while ((await ben.page.innerText(editor)).includes('kept')) await ben.page.keyboard.press('Control+z');
    await ben.page.keyboard.press('Control+z');
    await type(ben.page, 'smaller');
    await ben.page.click('#retry');
    await Promise.all([waitForStatus(ben.page, 'saved'), waitForText(ann.page, editor, 'smaller')]);
  });

  test("an image opens although it takes longer than the provider's timeout", async () => {
    const [ann] = await pair();
    await pasteFile(ann.page, 4e6);
    await type(ann.page, 'last');
    await ann.page.waitForSelector('#editor img');
    await waitForStatus(ann.page, 'saved');
    // The provider's 30 seconds pass in three.
    const { page, link } = await visit(
      '',
      `{ const [now, start, every] = [Date.now, Date.now(), setInterval];
         Date.now = () => start + (now() - start) * 10;
         window.setInterval = (body, ms) => every(body, ms / 10); }`,
    );
    await waitForStatus(page, 'saved');
    link.bytesPerSecond = 1e6;
    await page.goto(link.origin + ann.hash);
    await waitForText(page, editor, 'last');
    expect(await page.locator('#editor img').count()).toBe(1);
  });

  test('every tab says that a deleted document was deleted, and stops asking for it', async () => {
    const [ann, ben] = await pair();
    await ann.page.click('#delete');
    for (const { page } of [ann, ben]) await waitForText(page, '#notice', 'This document was deleted.');
    const urls: string[] = [];
    ben.page.on('request', (one) => urls.push(one.url())).on('websocket', (one) => urls.push(one.url()));
    for (let polls = 0; polls < 3; polls++) await ben.page.waitForRequest(/documents\?/);
    expect(urls.filter((url) => url.includes(ann.hash.slice(1)))).toEqual([]);
    expect(await ben.page.locator('#documents a').count()).toBe(0);
  });

  test('a new document is private, the panel says what the link allows, and a removed member leaves the list', async () => {
    const { page, profile } = await owner();
    await waitForText(page, '#link', 'Only the members below');
    const [guest] = await Promise.all([profile.waitForEvent('page'), page.click('#invite')]);
    await waitForText(guest, '#notice', 'no access');
    await page.selectOption('#link select', 'reader');
    await waitForText(page, '#link', 'can view, even someone whom you removed');
    await waitForStatus(guest, 'read-only');
    expect(await guest.innerText('#members li:has-text("(you)")')).toMatch(/\w+ \w+ [\da-f]{5} \(you\)/);
    await page.selectOption('#members select', 'none');
    await waitForText(guest, '#notice', 'no access');
    await page.waitForSelector('#members select', { state: 'detached' });
  });

  test('a double click makes one document, which takes the typed keys at once, even offline', async () => {
    const { page, link } = await owner();
    link.cut();
    await page.dblclick('#new');
    await page.keyboard.type('A new title\nand its text');
    link.restore();
    await waitForStatus(page, 'saved');
    await page.reload();
    await waitForStatus(page, 'saved');
    expect([await page.inputValue('#title'), await page.innerText(editor)]).toEqual([
      'A new title',
      'and its text',
    ]);
    await until(async () => expect(await page.locator('#documents a').count()).toBe(3));
  });

  test('a title is saved as it is typed, and follows other users while it has the focus', async () => {
    const [ann, ben] = await pair();
    await ben.page.click('#title');
    await ann.page.click('#title');
    await ann.page.keyboard.type('Plans');
    await ann.page.reload();
    for (const { page } of [ann, ben])
      await until(async () => expect(await page.inputValue('#title')).toBe('Plans'));
  });

  test.each([
    ['an inner line', 'one\ntwo'],
    ['the last line', 'one'],
  ])('two formats that %s gets at once look the same in every tab', async (_, text) => {
    const [ann, ben] = await pair();
    const expectSame = async () => {
      for (const { page } of [ann, ben]) await waitForStatus(page, 'saved');
      await until(async () =>
        expect(await ben.page.innerHTML(editor)).toBe(await ann.page.innerHTML(editor)),
      );
    };
    await type(ann.page, text);
    await expectSame();
    for (const [{ page, link }, format] of [
      [ann, '.ql-list[value=bullet]'],
      [ben, '.ql-blockquote'],
    ] as const) {
      link.cut();
      await page.click(`${editor} p >> nth=0`);
      await page.click(`button${format}`);
    }
    for (const { link } of [ann, ben]) link.restore();
    await expectSame();
    await ben.page.reload();
    await expectSame();
    await ben.page.click(`${editor} li`);
    await ben.page.click('button.ql-list[value=bullet]');
    await expectSame();
    expect(await ann.page.locator(`${editor} li`).count()).toBe(0);
  });

  test('after random edits and formats on both sides of a cut, both tabs show what a reload shows', async () => {
    const users = await pair();
    const random = prng.create(Number(process.env['SEED'] ?? 1));
    const keys = [
      'a',
      'b',
      'Enter',
      'Enter',
      'Backspace',
      'ArrowUp',
      'Shift+ArrowLeft',
      'Control+End',
      'Control+z',
    ];
    const formats = ['list[value=bullet]', 'list[value=check]', 'blockquote', 'code-block', 'bold', 'clean'];
    const linesOf = ({ page }: (typeof users)[number]) =>
      // Quill marks a caret that has a format of its own with U+FEFF, which is not part of the text.
      page.evaluate<string>(`[...document.querySelectorAll('${editor} :is(p, li, blockquote, .ql-code-block)')]
        .map((line) => [line.tagName, line.dataset.list, line.textContent,
          [...line.querySelectorAll('strong')].map((bold) => bold.textContent).join('')])
        .join('\\n').replaceAll('\\ufeff', '')`);
    for (let round = 0; round < Number(process.env['ROUNDS'] ?? 2); round++) {
      users[1].link.cut();
      for (const { page } of users) {
        await page.focus(editor);
        for (let step = 0; step < 12; step++)
          if (prng.int32(random, 0, 3) > 0) await page.keyboard.press(prng.oneOf(random, keys));
          else await page.dispatchEvent(`button.ql-${prng.oneOf(random, formats)}`, 'click');
      }
      users[1].link.restore();
      for (const { page } of users) await waitForStatus(page, 'saved');
      await until(async () => expect(await linesOf(users[0])).toBe(await linesOf(users[1])));
    }
    await users[0].page.reload();
    await waitForStatus(users[0].page, 'saved');
    expect(await linesOf(users[0])).toBe(await linesOf(users[1]));
  });

  test('Tab leaves the editor, also from a list or a code block', async () => {
    const { page } = await owner();
    for (const format of ['.ql-clean', '.ql-list[value=bullet]', '.ql-code-block']) {
      await page.click(editor);
      await page.click(`button${format}`);
      expect(await focusOf(page)).toContain('ql-editor');
      await page.keyboard.press('Tab');
      expect(await focusOf(page)).not.toContain('ql-editor');
    }
  });
});
