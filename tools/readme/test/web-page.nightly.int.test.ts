// Runs the browser examples of the guide "Building a web page" and its reference pages in Chromium, with the real React, Svelte
// and Vue, against the guide's own server.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { build, type Plugin } from 'rolldown';
import { compile } from 'svelte/compiler';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createViteServer } from 'vitest/node';
import { compileScript, parse } from 'vue/compiler-sfc';
import { hasChromium, launch } from '../../../packages/ops/test/chromium.int.ts';
import { freePorts } from '../../testing/free-port.mjs';
import { read, root } from '../../workspace.ts';

const scratch = join(root, 'tools/readme/node_modules/.cache/web-page');

const serverEntry = `
  import { members } from './server.ts';
  members.set('garden', new Set(['ada']));
  console.log('ready');`;

/** Mounts each component. `show(id, draft)` changes their props. */
const pageEntry = `
  import { createElement as h, StrictMode } from 'react';
  import { createRoot } from 'react-dom/client';
  import { mount } from 'svelte';
  import { SvelteMap } from 'svelte/reactivity';
  import { live } from '@actor/client/live';
  import { createApp, h as vueH, ref } from 'vue';
  import { listRef } from './client.ts';
  import Editor from './Editor.tsx';
  import './events.js';
  import SvelteItems from './Items.svelte';
  import ReactItems from './Items.tsx';
  import VueItems from './Items.vue';
  import Typing from './Typing.tsx';

  const container = () => document.body.appendChild(document.createElement('div'));
  const [react, svelteProps, vueId] = [createRoot(container()), new SvelteMap(), ref()];
  window.add = (id, text) => listRef(id).ask.add({ id: crypto.randomUUID(), text });
  window.mine = (id) => live(listRef(id)).mine().get();
  window.edit = (id) => createRoot(container()).render(h(StrictMode, null, h(Editor, { id })));
  window.show = (id, draft = '') => {
    react.render(h(StrictMode, null, h(ReactItems, { id }), h(Typing, { id, draft })));
    svelteProps.set('id', id);
    vueId.value = id;
  };
  show('kitchen');
  mount(SvelteItems, { target: container(), props: { get id() { return svelteProps.get('id'); } } });
  createApp(() => vueH(VueItems, { id: vueId.value })).mount(container());`;

/** Mounts the editor, and records each content of its form in `forms`. */
const editScript = `
  window.forms = [];
  new MutationObserver(() => {
    const text = document.querySelector('form')?.textContent;
    if (text && text !== forms.at(-1)) forms.push(text);
  }).observe(document.body, { childList: true, characterData: true, subtree: true });
  edit('garden');`;

const components: Plugin = {
  name: 'components',
  transform(code, id) {
    if (id.endsWith('.svelte')) return { code: compile(code, { filename: id }).js.code, moduleType: 'js' };
    if (!id.endsWith('.vue')) return undefined;
    const { content } = compileScript(parse(code).descriptor, { id, inlineTemplate: true });
    return { code: content, moduleType: 'ts' };
  },
};

/** Writes each code block of these pages that starts with a file name. */
function writeGuideFiles(): void {
  rmSync(scratch, { recursive: true, force: true });
  mkdirSync(scratch, { recursive: true });
  const text = ['guides/web-page', 'reference/client', 'reference/gateway'].map((page) =>
    read(`docs/${page}.md`),
  );
  const blocks = text.join('\n').matchAll(/^```.*\n((?:\/\/|<!--) ([\w.-]+)[\s\S]*?)^```$/gm);
  for (const [, code = '', name = ''] of blocks) writeFileSync(join(scratch, name), code);
  writeFileSync(join(scratch, 'server-entry.js'), serverEntry);
  writeFileSync(join(scratch, 'page-entry.js'), pageEntry);
}

/** Returns the server's origin. */
async function startServer(): Promise<string> {
  const file = join(scratch, 'server.mjs');
  await build({
    input: join(scratch, 'server-entry.js'),
    platform: 'node',
    external: /^[@\w]/,
    output: { file },
  });
  const [PORT, ADMIN_PORT] = (await freePorts(2)).map(String);
  const env = { NODE_ENV: 'development', PORT, ADMIN_PORT };
  const child = spawn(process.execPath, [file], { cwd: scratch, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  onTestFinished(async () => void (child.kill('SIGKILL'), await exited));
  for await (const line of createInterface(child.stdout))
    if (line === 'ready') return `http://127.0.0.1:${PORT}`;
  throw new Error("The guide's server exited.");
}

test("the guide's React components compile", () => {
  writeGuideFiles();
  const compilerOptions = { jsx: 'react-jsx', noEmit: true, composite: false, isolatedDeclarations: false };
  const config = {
    extends: join(root, 'tsconfig.base.json'),
    compilerOptions: { ...compilerOptions, declarationMap: false, customConditions: [], rootDir: '.' },
    include: [],
    files: ['Editor.tsx', 'Items.tsx', 'Typing.tsx'],
  };
  writeFileSync(join(scratch, 'tsconfig.json'), JSON.stringify(config));
  const { stdout, status } = spawnSync(join(root, 'node_modules/.bin/tsc'), ['-p', scratch], {
    encoding: 'utf8',
  });
  expect([stdout, status]).toEqual(['', 0]);
});

test.skipIf(!hasChromium)(
  "the guide's React, Svelte, Vue and EventSource examples follow the list, show who is typing, and add items optimistically",
  { timeout: 200_000 },
  async () => {
    writeGuideFiles();
    const script = join(scratch, 'page.js');
    const input = join(scratch, 'page-entry.js');
    await build({ input, platform: 'browser', plugins: [components], output: { file: script } });
    const [origin, browser] = await Promise.all([startServer(), launch()]);
    onTestFinished(() => browser.close());
    const errors: unknown[] = [];
    async function open(user: string) {
      const page = await browser.newPage();
      page.on('pageerror', (error) => errors.push(error));
      await page.context().addCookies([{ name: 'session', value: `token-of-${user}`, url: origin }]);
      await page.goto(origin);
      await page.addScriptTag({ path: script, type: 'module' });
      const shows = (selector: string, texts: string[]) =>
        vi.waitFor(async () => expect(await page.locator(selector).allTextContents()).toEqual(texts), 60_000);
      await shows('ul.live', ['', '', '']);
      return { page, shows };
    }
    const [ada, bob] = await Promise.all([open('ada'), open('bob')]);

    await bob.page.evaluate("add('kitchen', 'milk').then(() => add('kitchen', '<b>tea'))");
    await ada.shows('ul.live', Array(3).fill('milk<b>tea'));
    await ada.page.waitForFunction("document.title === '2 items'");
    expect(await ada.page.evaluate("mine('kitchen')")).toEqual([]);
    expect(await bob.page.evaluate("mine('kitchen')")).toHaveLength(2);
    await bob.page.evaluate("show('kitchen', 'ja')");
    await ada.shows('p', ['ada, bob is typing']);

    await ada.page.evaluate("show('garden'), add('garden', 'seeds')");
    await ada.shows('ul.live', Array(3).fill('seeds'));
    await bob.shows('p', ['bob is typing']);
    await bob.page.evaluate("show('garden')");
    await bob.shows('ul.failed', ['', '', '']);

    await ada.page.evaluate(editScript);
    await ada.shows('form', ['seeds (ada)']);
    async function submit(text: string): Promise<void> {
      await ada.page.fill('input', text);
      await ada.page.press('input', 'Enter');
    }
    await submit('hose');
    await ada.page.waitForFunction("document.querySelector('input').value === ''");
    expect(await ada.page.evaluate('forms')).toEqual([
      'seeds (ada)',
      'seeds (ada)hose (saving…)',
      'seeds (ada)hose (ada)',
    ]);

    await ada.page.evaluate("Promise.all(Array.from({ length: 98 }, () => add('garden', 'pea')))");
    await submit('rake');
    await ada.shows('output', ['The list is full.']);
    await ada.shows('form div:has-text("rake")', []);
    expect(await ada.page.evaluate("forms.some((text) => text.includes('rake (saving…)'))")).toBe(true);
    expect(errors).toEqual([]);
  },
);

test.skipIf(!hasChromium)(
  "with the guide's Vite configuration, a page calls the gateway with its cookie",
  { timeout: 200_000 },
  async () => {
    writeGuideFiles();
    const [origin, browser, [port = 0]] = await Promise.all([startServer(), launch(), freePorts(1)]);
    onTestFinished(() => browser.close());
    const configFile = join(scratch, 'vite.config.mjs');
    writeFileSync(configFile, readFileSync(configFile, 'utf8').replace('http://127.0.0.1:3000', origin));
    writeFileSync(
      join(scratch, 'index.html'),
      `<script type="module">
        import { live } from '@actor/client/live';
        import { listRef } from './client.ts';
        await listRef('kitchen').ask.add({ id: crypto.randomUUID(), text: 'milk' });
        document.title = (await live(listRef('kitchen')).items().get())[0].by;
      </script>`,
    );
    const vite = await createViteServer({ root: scratch, configFile, server: { host: '127.0.0.1', port } });
    onTestFinished(() => vite.close());
    await vite.listen();

    const [page, url] = [await browser.newPage(), `http://127.0.0.1:${port}`];
    await page.context().addCookies([{ name: 'session', value: 'token-of-ada', url }]);
    await page.goto(url);
    await expect.poll(() => page.title(), { timeout: 60_000 }).toBe('ada');
  },
);
