// Uses a project that was generated with `--web` in Chromium: its page, and the console of its local cluster.

import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { build } from 'rolldown';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { renderTemplate } from '../../../packages/create/src/template.ts';
import { hasChromium, launch } from '../../../packages/ops/test/chromium.int.ts';
import { cliFile, createProject, secrets } from '../../../packages/serve/test/processes.int.ts';
import { root } from '../../workspace.ts';

const project = join(root, 'tools/readme/node_modules/.cache/generated-page');
const mainFile = join(project, 'dist/main.js');
const patiently = { timeout: 120_000 };
let browser: Awaited<ReturnType<typeof launch>>;

beforeAll(async () => {
  if (!hasChromium) return;
  rmSync(project, { recursive: true, force: true });
  const conditions = { web: true, workflow: false, postgres: false, pnpm: false, tarballs: false };
  const values = new Proxy({}, { get: () => 'shop' });
  for (const [path, text] of renderTemplate({ conditions, values })) {
    mkdirSync(dirname(join(project, path)), { recursive: true });
    writeFileSync(join(project, path), text);
  }
  const input = join(project, 'src/main.ts');
  await build({ input, platform: 'node', external: /^[@\w]/, tsconfig: false, output: { file: mainFile } });
  const output = { file: join(project, 'dist/public/page.js') };
  await build({ input: join(project, 'src/page.ts'), platform: 'browser', tsconfig: false, output });
  browser = await launch();
}, patiently.timeout);
afterAll(() => browser?.close());

test.runIf(hasChromium)(
  'the console reports what became of a tell to a killed node, says what to do, and links to another console',
  { timeout: 400_000 },
  async () => {
    const { spawn, ports, get } = await createProject();
    const cluster = spawn(cliFile, secrets, 'cluster', mainFile);
    await cluster.says('Consoles (sign in with ADMIN_TOKEN)');
    const urls = /Consoles .*?: (.*)/.exec(cluster.output)?.[1]?.split(', ') ?? [];
    const names = ['one', 'two', 'three'];
    const kill = (node: number) =>
      process.kill(Number(new RegExp(`\\[${names[node]}, pid (\\d+)`).exec(cluster.output)?.[1]), 'SIGKILL');
    await fetch(`http://127.0.0.1:${ports().PORT}/carts/ada`, { method: 'POST', body: '{"product":"tea"}' });
    const page = await browser.newPage();
    page.setDefaultTimeout(patiently.timeout);
    const openCart = async (node: number): Promise<string> => {
      await page.goto(`${urls[node]}/#/entity?kind=cart&id=ada`);
      await page.getByLabel('token').fill(secrets.ADMIN_TOKEN);
      await page.keyboard.press('Enter');
      return page.getByText(/^Active on/).innerText();
    };
    const status = await openCart(0);
    const owner = names.findIndex((name) => status.includes(`on ${name}`));
    const [own, other] = [0, 1, 2].filter((node) => node !== owner) as [number, number];
    if (own !== 0) await openCart(own);
    await page.getByLabel('type the entity id').fill('ada');
    await page.getByRole('combobox', { name: 'Message' }).selectOption('clear (tell)');

    kill(owner);
    const send = async (): Promise<string> => {
      await page.getByRole('button', { name: 'Send' }).click();
      return page.locator('.outcome :is(.fine, .trouble)').innerText();
    };
    await expect.poll(send, patiently).toContain('"clear" was handled.');
    expect(await get('/carts/ada', own)).toBe('200 []');
    await page.getByRole('link', { name: 'Overview' }).click();
    await page.locator('#findings').getByText(`NODE_NAME=${names[owner]}`).waitFor();
    await page.getByText('2 of 3 nodes responding').waitFor();

    kill(own);
    await page.getByRole('link', { name: urls[other] ?? '' }).click();
    await page.getByLabel('token').fill(secrets.ADMIN_TOKEN);
    await page.keyboard.press('Enter');
    await page.locator('#findings').getByText('recover shop').waitFor();
  },
);

test.runIf(hasChromium)(
  'the generated page places one order for a double click, and shows a change as pending through an outage',
  { timeout: 200_000 },
  async () => {
    const { cwd, spawn, ports } = await createProject();
    for (const folder of ['public', 'dist']) symlinkSync(join(project, folder), join(cwd, folder));
    const startServer = async () => {
      const server = spawn(mainFile, { NODE_ENV: 'development' });
      await server.says('is listening on');
      return server;
    };
    const server = await startServer();
    const page = await browser.newPage();
    await page.clock.install();
    await page.goto(`http://127.0.0.1:${ports().PORT}`);
    const [field, checkOut] = [page.getByLabel('Product'), page.getByRole('button', { name: 'Check out' })];
    const add = async (product: string): Promise<void> => {
      await field.fill(product);
      await page.getByRole('button', { name: 'Add' }).click();
    };

    await add('tea');
    await checkOut.dblclick();
    await page.getByText(/^Order .* costs 500 cents/).waitFor();
    // A slow second click comes after the reply.
    expect(await checkOut.isDisabled()).toBe(true);

    await server.end('SIGKILL');
    await page.getByText('The list may be out of date').waitFor();
    await add('milk');
    await page.clock.runFor(70_000);
    expect([await field.inputValue(), await page.locator('#notice').innerText()]).toEqual([
      'milk',
      'Adding milk…',
    ]);
    await startServer();
    await expect.poll(() => field.inputValue(), { timeout: 60_000 }).toBe('');
    await expect
      .poll(() => page.getByRole('listitem').allInnerTexts(), { timeout: 60_000 })
      .toEqual(['milk']);
    expect(await page.getByRole('status').allInnerTexts()).toEqual(['', '']);
  },
);
