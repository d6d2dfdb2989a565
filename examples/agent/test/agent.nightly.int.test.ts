// Takes two tabs through a kill and a deploy of three processes. `SCREENSHOTS=folder` saves each stage.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { faultyProxy } from '../../../packages/gateway/test/faulty-proxy.int.ts';
import { hasChromium, launch } from '../../../packages/ops/test/chromium.int.ts';
import { freePorts } from '../../../tools/testing/free-port.mjs';

const main = fileURLToPath(new URL('../dist/main.js', import.meta.url));
const timeout = 150_000;
const until = <T>(check: () => Promise<T>) => vi.waitFor(check, { timeout, interval: 200 });

/** Starts three nodes behind a load balancer. */
async function startNodes() {
  const ports = await freePorts(9);
  const dir = mkdtempSync(join(tmpdir(), 'agent-test-'));
  const children: ChildProcess[] = [];
  const serving = new Set<number>();
  const toolCalls: string[] = [];
  async function start(index: number, version: string): Promise<void> {
    const env = {
      PORT: `${ports[index]}`,
      NODE_PORT: `${ports[3 + index]}`,
      ADMIN_PORT: `${ports[6 + index]}`,
      NODE_ENV: 'development',
      STANDALONE: 'false',
      NODE_NAME: `node-${index}`,
      NODES: ports
        .slice(3, 6)
        .map((port) => `127.0.0.1:${port}`)
        .join(),
      CLUSTER_SECRET: 'a secret that only this test uses',
      DATA_DIR: join(dir, `${index}`),
      APP_VERSION: version,
    };
    const child = spawn(process.execPath, [main], { env, stdio: ['ignore', 'pipe', 'inherit'] });
    children[index] = child;
    await new Promise((resolve, reject) => {
      child.on('exit', (code) => reject(new Error(`Node ${index} exited with ${code}.`)));
      createInterface(child.stdout).on('line', (line) => {
        if (line.startsWith('agent is listening')) resolve(serving.add(index));
        if (line.startsWith('Running the tool')) toolCalls.push(line);
      });
    });
  }
  async function stop(index: number, signal: NodeJS.Signals): Promise<void> {
    const child = children[index];
    serving.delete(index);
    if (child?.kill(signal)) await once(child, 'exit');
  }
  let requests = 0;
  const proxy = await faultyProxy(
    () => `http://127.0.0.1:${ports[[...serving][requests++ % serving.size] ?? 0]}`,
  );
  onTestFinished(async () => {
    proxy.close();
    await Promise.all([0, 1, 2].map((index) => stop(index, 'SIGKILL')));
    rmSync(dir, { recursive: true });
  });
  await Promise.all([0, 1, 2].map((index) => start(index, '1')));
  return { start, stop, toolCalls, origin: proxy.origin };
}

/** A page script that records when the text of an answer changes. */
const recorderScript = `
  window.times = [];
  new MutationObserver((records) => {
    if (records.some(({ target }) => target.parentNode?.tagName === 'P')) times.push(performance.now());
  }).observe(document, { characterData: true, subtree: true });`;
const longestPauseScript =
  'Math.round(Math.max(...times.splice(0).map((ms, at, all) => ms - (all[at - 1] ?? ms))))';

test.skipIf(!hasChromium)(
  'two tabs follow an answer through kills and a deploy',
  { timeout: 600_000 },
  async () => {
    const nodes = await startNodes();
    const browser = await launch();
    onTestFinished(() => browser.close());
    const errors: unknown[] = [];
    async function openTab(width: number) {
      const page = await browser.newPage({ viewport: { width, height: 700 } });
      page.setDefaultTimeout(timeout);
      await page.on('pageerror', (error) => errors.push(error)).addInitScript(recorderScript);
      await page.goto(nodes.origin);
      return page;
    }
    const [desktop, phone] = await Promise.all([openTab(1_000), openTab(390)]);

    async function screenshot(stage: string): Promise<void> {
      const { SCREENSHOTS } = process.env;
      if (SCREENSHOTS === undefined) return;
      for (const [name, tab] of Object.entries({ desktop, phone }))
        await tab.screenshot({ path: join(SCREENSHOTS, `${stage}-${name}.png`) });
    }
    async function bothShow(text: RegExp): Promise<void> {
      for (const tab of [desktop, phone])
        await tab.locator('article').last().filter({ hasText: text }).waitFor();
    }
    async function send(question: string): Promise<void> {
      await desktop.fill('input', question);
      await desktop.click('button:text-is("Send")');
      await bothShow(new RegExp(`^${question}`));
    }
    const words = async () => (await desktop.textContent('article:last-child p'))?.split(' ') ?? [];
    /** Waits for ten more numbers, or for the end of the answer, which a slow machine may reach first. */
    const bothContinue = async () => bothShow(new RegExp(` ${(await words()).length + 10} |done$`));

    // Every node takes its turn, so both the run and the conversation are interrupted.
    for (const [stage, signal, version] of [
      ['kill', 'SIGKILL', '1'],
      ['deploy', 'SIGTERM', '2'],
    ] as const) {
      await send(`Count to 4000 during a ${stage}`);
      await bothContinue();
      await desktop.evaluate(longestPauseScript);
      for (const index of [0, 1, 2]) {
        await nodes.stop(index, signal);
        await screenshot(`${stage}-${index + 1}`);
        await nodes.start(index, version);
        await bothContinue();
      }
      console.log(
        `The longest pause in the ${stage} was ${await desktop.evaluate<number>(longestPauseScript)} ms.`,
      );
      await phone.evaluate('document.querySelector("form [type=button]")?.click()');
      await bothShow(/(stopped|done)$/);
      const numbers = await words();
      expect(numbers).toEqual(numbers.map((_, index) => `${index + 1}`));
    }

    await send('Open a ticket and refund me');
    await bothShow(/Approve/);
    await screenshot('approval');
    await phone.reload();
    await phone.click('button:text-is("Approve")');
    await bothShow(/succeeded.*succeeded.*done$/);
    await until(async () => expect(await phone.textContent('main')).toBe(await desktop.textContent('main')));
    await screenshot('end');
    expect([await phone.locator('article').count(), new Set(nodes.toolCalls).size, errors]).toEqual([
      3,
      2,
      [],
    ]);
  },
);
