// Takes a match in two tabs through a deploy of three processes and a kill.
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { faultyProxy } from '../../../packages/gateway/test/faulty-proxy.int.ts';
import { hasChromium, launch } from '../../../packages/ops/test/chromium.int.ts';
import { createProject, secrets } from '../../../packages/serve/test/processes.int.ts';
import type { Program } from '../../../tools/program.ts';

const main = fileURLToPath(new URL('../dist/main.js', import.meta.url));
const timeout = 120_000;
const until = <T>(check: () => Promise<T>) => vi.waitFor(check, { timeout, interval: 100 });
const all = [0, 1, 2];

/** Starts three nodes behind a load balancer. */
async function startNodes() {
  const { ports, spawn, waitUntilReady } = await createProject();
  const serving = new Map<number, Program>();
  async function start(node: number, version: string): Promise<void> {
    const program = spawn(main, {
      ...secrets,
      ...ports(node),
      NODE_NAME: `node-${node}`,
      NODES: all.map((each) => `127.0.0.1:${ports(each).NODE_PORT}`).join(),
      DATA_DIR: `data-${node}`,
      APP_VERSION: version,
      MATCH_SECONDS: '999',
    });
    onTestFailed(() => console.log(program.output));
    await waitUntilReady(node);
    serving.set(node, program);
  }
  async function stop(node: number, signal: NodeJS.Signals): Promise<void> {
    const { process: child } = serving.get(node) as Program;
    serving.delete(node);
    if (child.kill(signal)) await once(child, 'exit');
  }
  async function findRoom(): Promise<number> {
    const headers = { authorization: `Bearer ${secrets.ADMIN_TOKEN}` };
    for (const node of serving.keys()) {
      const metrics = await fetch(`http://127.0.0.1:${ports(node).ADMIN_PORT}/metrics`, { headers });
      if (/^actor_live_actors\{.*"room".*\} 1$/m.test(await metrics.text())) return node;
    }
    throw new Error('No node runs the room.');
  }
  let requests = 0;
  const proxy = await faultyProxy(
    () => `http://127.0.0.1:${ports([...serving.keys()][requests++ % serving.size]).PORT}`,
  );
  onTestFinished(() => proxy.close());
  await Promise.all(all.map((node) => start(node, '1')));
  return { start, stop, findRoom, origin: proxy.origin };
}

/** Records the tick and the player's position each time that the page draws. */
const recordFrames = `
  window.drawn = [];
  new MutationObserver(([{ target }]) =>
    drawn.push({ tick: Number(target.dataset.tick), at: target.querySelector('.own .head')?.style.transform }),
  ).observe(document.querySelector('svg'), { attributeFilter: ['data-tick'] });`;

test.skipIf(!hasChromium)(
  'a match keeps its positions through a rolling deploy, and its score through a kill',
  { timeout: 600_000 },
  async () => {
    const nodes = await startNodes();
    const browser = await launch();
    onTestFinished(() => browser.close());
    const errors: unknown[] = [];
    async function join(name: string) {
      const page = await browser.newPage({ viewport: { width: 800, height: 440 } });
      page.setDefaultTimeout(timeout);
      page.on('pageerror', (error) => errors.push(error));
      await page.goto(`${nodes.origin}/?${new URLSearchParams({ name })}`);
      await page.waitForSelector('.own .head');
      return page;
    }
    const ada = await join('Ada');
    const field = (await ada.locator('svg').boundingBox()) ?? { x: 0, y: 0 };
    const positionOf = async (selector: string) =>
      ((await ada.locator(selector).last().getAttribute('style'))?.match(/-?\d+/g) ?? []).map(Number);
    const flyTo = ([x = 0, y = 0]: number[]) =>
      until(async () => {
        await ada.mouse.move(field.x + 220 + x / 2, field.y + 220 + y / 2);
        expect(await positionOf('.own .head')).toEqual([x, y]);
      });
    const score = async () => Number(await ada.textContent('li.own strong'));
    async function scoreAndPark(): Promise<number> {
      const before = await score();
      while ((await score()) === before) {
        await flyTo(await positionOf('#stars .star'));
        await flyTo([0, 0]);
      }
      await flyTo([-200, 300]);
      return score();
    }
    const drawn = () => ada.evaluate<{ tick: number; at: string }[]>('drawn');
    async function playOn(): Promise<void> {
      const { length } = await drawn();
      await until(async () => expect((await drawn()).length).toBeGreaterThan(length + 40));
    }

    const points = await scoreAndPark();
    await ada.evaluate(recordFrames);
    await playOn();
    for (const node of all) {
      await nodes.stop(node, 'SIGTERM');
      await nodes.start(node, '2');
      await playOn();
    }
    const frames = await drawn();
    expect(new Set(frames.map(({ at }) => at))).toEqual(new Set(['translate(-200px, 300px)']));
    expect(frames.filter(({ tick }, index) => tick < (frames[index - 1]?.tick ?? 0))).toEqual([]);

    await nodes.stop(await until(nodes.findRoom), 'SIGKILL');
    await playOn();
    expect(await positionOf('.own .head')).not.toEqual([-200, 300]);
    expect(await score()).toBe(points);
    expect(await scoreAndPark()).toBeGreaterThan(points);

    const bob = await join('<b>Bob</b>');
    const seat = ada.locator('li', { hasText: '<b>Bob</b>' });
    await seat.waitFor();
    expect(await ada.locator('b').count()).toBe(0);
    await bob.close();
    await seat.getByText('s to return').waitFor();
    await seat.waitFor({ state: 'detached' });
    expect(errors).toEqual([]);
  },
);
