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
import { mockProvider } from './mock-provider.int.ts';

const main = fileURLToPath(new URL('../dist/main.js', import.meta.url));
const timeout = 150_000;
const until = <T>(check: () => Promise<T>) => vi.waitFor(check, { timeout, interval: 200 });

/** Starts three nodes behind a load balancer. */
async function startNodes(provider: string) {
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
      OPENAI_API_KEY: 'for the mock',
      OPENAI_BASE_URL: `${provider}/${index}`,
    };
    const child = spawn(process.execPath, [main], { env, stdio: ['ignore', 'pipe', 'inherit'] });
    children[index] = child;
    await new Promise((resolve, reject) => {
      child.on('exit', (code) => reject(new Error(`Node ${index} exited with ${code}.`)));
      createInterface(child.stdout).on('line', (line) => {
        if (line.startsWith('agent is listening')) resolve(serving.add(index));
        if (line.startsWith('Running the tool')) toolCalls.push(line);
        if (line.startsWith('{"level":50')) console.log(line);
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

test.skipIf(!hasChromium)(
  'two useChat tabs show one answer through a kill and a deploy, and each tool runs once',
  { timeout: 600_000 },
  async () => {
    const provider = await mockProvider();
    const nodes = await startNodes(provider.origin);
    const browser = await launch();
    onTestFinished(() => browser.close());
    const errors: unknown[] = [];
    async function openTab(width: number) {
      const page = await browser.newPage({ viewport: { width, height: 600 } });
      page.setDefaultTimeout(timeout);
      await page.on('pageerror', (error) => errors.push(error)).goto(nodes.origin);
      return page;
    }
    const [desktop, phone] = await Promise.all([openTab(1_000), openTab(390)]);

    async function screenshot(stage: string): Promise<void> {
      const { SCREENSHOTS } = process.env;
      if (SCREENSHOTS === undefined) return;
      for (const [name, tab] of Object.entries({ desktop, phone }))
        await tab.screenshot({ path: join(SCREENSHOTS, `${stage}-${name}.png`) });
    }
    /** The paragraphs that will not change. */
    const settled: string[] = [];
    async function bothShow(...rest: string[]): Promise<void> {
      for (const tab of [desktop, phone])
        await until(async () =>
          expect(await tab.locator('p, output:not(:empty)').allTextContents()).toEqual([...settled, ...rest]),
        );
    }
    async function send(question: string): Promise<void> {
      await desktop.fill('input', question);
      await desktop.click('button:text-is("Send")');
      settled.push(question);
    }
    async function modelWrites(text: string) {
      let shown: Promise<void> | undefined;
      for (;;) {
        const call = await provider.nextCall();
        call.write(text);
        shown ??= bothShow(text);
        if (await Promise.race([shown.then(() => true), call.closed.then(() => false)])) return call;
        // A run that moves or loses its lease aborts its call, and repeats it.
        console.log(`Node ${call.node} aborted the call for "${text}".`);
      }
    }

    await send('My lamp is broken');
    (await modelWrites('I will open a ticket.')).finish('ticket', { title: 'Lamp' });
    settled.push('I will open a ticket.', 'ticket {"title":"Lamp"}: succeeded');
    let call = await modelWrites('This text is lost in a');
    for (const [signal, version] of [
      ['SIGKILL', '1'],
      ['SIGTERM', '2'],
    ] as const) {
      const { node, prompt } = call;
      await nodes.stop(node, signal);
      await nodes.start(node, version);
      call = await modelWrites(`After ${signal}, the model starts`);
      expect(call.prompt).toBe(prompt);
      await screenshot(signal);
    }
    call.cutOff();
    call = await modelWrites('Your ticket');
    await phone.reload();
    await bothShow('Your ticket');
    call.write(' is open.');
    call.finish();
    settled.push('Your ticket is open.');

    await send('Refund me');
    (await provider.nextCall()).finish('refund', { cents: 500 });
    await bothShow('refund {"cents":500}: approval-requestedApproveDeny');
    await screenshot('approval');
    await phone.click('button:text-is("Approve")');
    settled.push('refund {"cents":500}: succeeded');
    call = await modelWrites('Done. By the way');
    await desktop.click('button:text-is("Stop")');
    await call.closed;
    await phone.waitForSelector('main[aria-busy=false]');
    await desktop.reload();
    await bothShow('Done. By the way');
    await screenshot('end');
    expect([await phone.locator('article').count(), nodes.toolCalls.length, errors]).toEqual([4, 2, []]);
  },
);
