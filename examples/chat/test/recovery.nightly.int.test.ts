// Takes two tabs of the chat through a kill, a deploy that changes a view, and a minute offline, without a reload.
// The demo runs from a copy of its build, which the test edits before the deploy. `SCREENSHOTS=folder` saves each stage.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { hasChromium, launch } from '../../../packages/ops/test/chromium.int.ts';
import { openTab, startDemo, type Tab, until } from './demo.int.ts';

const example = fileURLToPath(new URL('..', import.meta.url));
const offlineMs = 60_000;
const deploysMax = 5;

/** The copy is below the example's `node_modules`, so that it finds the same packages. */
function copyDemo(): string {
  const cache = join(example, 'node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(join(cache, 'chat-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of ['dist', 'public', 'package.json'])
    cpSync(join(example, name), join(folder, name), { recursive: true });
  return folder;
}

/**
 * Installs a version in which each line of `recent` has one more field. If two versions differ in it, the gateways of
 * each reject the values of the other's rooms.
 */
function installVersion(folder: string, field: string): void {
  const edits = [
    ['contract.js', `view(undefined, z.array(line.extend({ ${field}: count })))`],
    ['server/room.js', `({ state }) => state.map((one) => ({ ...one, ${field}: 1 }))`],
  ] as const;
  for (const [file, recent] of edits) {
    const path = join(folder, 'dist', file);
    writeFileSync(path, readFileSync(path, 'utf8').replace(/^( *recent:) .*$/m, `$1 ${recent},`));
  }
}

test.skipIf(!hasChromium)(
  'two tabs recover from a kill, a deploy that changes a view, and a minute offline, without a reload',
  { timeout: 600_000 },
  async () => {
    const folder = copyDemo();
    installVersion(folder, 'oldField');
    const demo = startDemo(folder);
    onTestFinished(() => demo.remove());
    const [browser, address] = await Promise.all([launch(), demo.address()]);
    onTestFinished(() => browser.close());
    const tabs = await Promise.all([openTab(browser, address, 1_100), openTab(browser, address, 390)]);
    const [ann, ben] = tabs;
    const reloaded: Tab[] = [];
    const frames: string[] = [];
    for (const tab of tabs) {
      onTestFinished(() => tab.proxy.close());
      tab.page.on('load', () => reloaded.push(tab));
      tab.page.on('websocket', (socket) =>
        socket.on('framereceived', ({ payload }) => frames.push(String(payload))),
      );
    }

    async function screenshot(stage: string): Promise<void> {
      const { SCREENSHOTS } = process.env;
      if (SCREENSHOTS === undefined) return;
      await ann.page.screenshot({ path: join(SCREENSHOTS, `${stage}-ann.png`) });
      await ben.page.screenshot({ path: join(SCREENSHOTS, `${stage}-ben.png`) });
    }
    const posts: string[] = [];
    const textsIn = async (tab: Tab) => (await tab.lines()).map(({ text }) => text);
    async function post(tab: Tab, text: string): Promise<void> {
      posts.push(text);
      await tab.say(text);
      await until(async () => expect(await textsIn(tab)).toEqual(posts));
    }
    async function expectBothWork(stage: string): Promise<void> {
      await post(ann, `Ann, ${stage}`);
      await post(ben, `Ben, ${stage}`);
      for (const tab of tabs) {
        await until(async () => expect(await textsIn(tab)).toEqual(posts));
        await tab.page.waitForSelector('#count:text-is("2 here")', { state: 'attached' });
        await tab.page.waitForSelector('#status[data-status="open"]', { state: 'attached' });
        await tab.page.waitForSelector('[role="alert"]:visible', { state: 'detached' });
      }
    }
    await expectBothWork('at the start');
    await screenshot('1-start');

    await ann.page.click('.node.home .kill');
    await ann.page.waitForSelector('.node[data-state="killed"]');
    await screenshot('2-killed');
    await ann.page.waitForSelector('#deploy:enabled');
    await expectBothWork('after the kill');
    await screenshot('3-after-kill');

    // A deploy may happen to move the room together with the tabs, so that no gateway meets the other version.
    for (let deploy = 1; deploy <= deploysMax; deploy += 1) {
      installVersion(folder, `field${deploy}`);
      await ann.page.click('#deploy');
      await ann.page.waitForSelector('.node:not([data-state="up"])');
      await screenshot('4-deploying');
      await ann.page.waitForSelector('#deploy:enabled');
      await expectBothWork(`after deploy ${deploy}`);
      expect(frames.join()).toContain(`"field${deploy}":1`);
      if (frames.join().includes('ACTOR_PAYLOAD_INVALID')) break;
    }
    expect(frames.join()).toContain('ACTOR_PAYLOAD_INVALID');
    await screenshot('5-after-deploy');

    const restore = ben.proxy.down();
    await ben.say('Ben, while offline');
    await post(ann, 'Ann, while Ben is offline');
    await ann.page.waitForSelector('#count:text-is("1 here")');
    await pause(offlineMs);
    expect(await ben.page.textContent('#count')).toBe('Loading…');
    await screenshot('6-offline');
    restore();
    await until(async () => expect(await textsIn(ben)).toContain('Ann, while Ben is offline'));
    await screenshot('7-back-online');
    // A post that has waited for longer than its timeout is sent again only if its user wants that.
    await ben.page.click('#unsent >> text=Retry');
    posts.push('Ben, while offline');
    await until(async () => expect(await textsIn(ann)).toEqual(posts));
    await expectBothWork('after the outage');
    await screenshot('8-end');
    expect([reloaded, ann.errors, ben.errors]).toEqual([[], [], []]);
  },
);
