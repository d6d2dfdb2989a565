// Runs the code of docs/guides/existing-app.md with the real frameworks and the packed packages. The
// frameworks are too large for the workspace, so they are installed in a temporary folder.
import { mkdirSync, mkdtempSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { hasChromium, launch } from '../../../packages/ops/test/chromium.int.ts';
import { Program } from '../../program.ts';
import { npmInstall, pack, run } from '../../release/packing.ts';
import { freePort } from '../../testing/free-port.mjs';
import { entryPoints, read } from '../../workspace.ts';

vi.setConfig({ testTimeout: 400_000, hookTimeout: 600_000 });

const frameworks = [
  ...['express@5', 'fastify@5', 'next@16', 'react@19', 'react-dom@19', 'jest@30', '@opentelemetry/api@1'],
  ...['@nestjs/common@12', '@nestjs/core@12', '@nestjs/platform-express@12', 'reflect-metadata', 'rxjs'],
  // Version 5 is the last with the `node10` resolution.
  ...['typescript@5', '@types/express@5', '@types/jest@30', '@types/node@20', '@types/react@19'],
];
const blocks = read('docs/guides/existing-app.md').matchAll(/^```.*\n(\/\/ (\S+)\n[\s\S]*?)^```$/gm);
const guideFiles = new Map([...blocks].map(([, code = '', name = '']) => [name, code]));
const patiently = { timeout: 180_000, interval: 200 };

let folder = '';
const installed = (path: string): string => join(folder, 'node_modules', path);

beforeAll(() => {
  vi.stubEnv('NEXT_TELEMETRY_DISABLED', '1');
  vi.stubEnv('NODE_ENV', undefined);
  folder = mkdtempSync(join(tmpdir(), 'actor-existing-app-'));
  writeFileSync(join(folder, 'package.json'), '{ "private": true }');
  npmInstall(folder, ...pack(join(folder, 'tarballs')), ...frameworks);
});
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true, force: true });
});

/** Writes `actors.ts` and the named files of the guide to a new folder, with free ports. */
async function project(...names: readonly string[]) {
  const cwd = mkdtempSync(join(folder, 'app-'));
  const [port, gatewayPort] = [String(await freePort()), String(await freePort())];
  for (const name of ['actors.ts', ...names]) {
    expect([...guideFiles.keys()]).toContain(name);
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(
      join(cwd, name),
      String(guideFiles.get(name)).replace(/300[01]/g, (given) => (given === '3000' ? port : gatewayPort)),
    );
  }
  const url = `http://127.0.0.1:${port}/counters/ada`;
  return {
    cwd,
    port,
    add: async () => (await fetch(url, { method: 'POST' })).text(),
    compile(module: string, ...files: readonly string[]): void {
      const options = ['--module', module, '--target', 'es2023', '--strict', '--skipLibCheck'];
      const more = ['--esModuleInterop', '--experimentalDecorators', '--emitDecoratorMetadata'];
      run(cwd, process.execPath, installed('typescript/bin/tsc'), ...options, ...more, ...files);
    },
    async serve(env: NodeJS.ProcessEnv, file: string, ...args: readonly string[]): Promise<Program> {
      const server = new Program({ file, cwd, env: { ...process.env, ...env } }, ...args);
      onTestFinished(async () => void (await server.end()));
      await vi.waitFor(
        () =>
          fetch(url).then(
            (response) => response.text(),
            () => expect.fail(server.output),
          ),
        patiently,
      );
      return server;
    },
  };
}

test.each([
  ['express-app', 'commonjs'],
  ['fastify-app', 'commonjs'],
  ['nest-app', 'nodenext'],
])('%s stops its node on SIGTERM, and keeps its count across a restart', async (name, module) => {
  const app = await project(`${name}.ts`);
  app.compile(module, `${name}.ts`);
  for (const total of ['1', '2']) {
    const server = await app.serve({}, `${name}.js`);
    expect(await app.add()).toBe(total);
    await server.end();
    expect(server.output).toContain('the node is stopped');
    expect(server.output).not.toContain('Warning');
  }
});

const route = 'app/counters/[id]/route.ts';
const nextFiles = ['next.config.mjs', 'running-actors.ts', 'instrumentation.ts', route];

test('next dev keeps its node across a hot reload', async () => {
  const app = await project(...nextFiles);
  const server = await app.serve(
    {},
    installed('next/dist/bin/next'),
    'dev',
    '-H',
    '127.0.0.1',
    '-p',
    app.port,
  );
  expect(await app.add()).toBe('1');

  const file = join(app.cwd, route);
  writeFileSync(file, readFileSync(file, 'utf8').replace('add(1)', 'add(1_000_000)'));
  await vi.waitFor(async () => expect(Number(await app.add())).toBeGreaterThan(1_000_000), patiently);
  expect(server.output.match(/the node is joining/g)).toHaveLength(1);
});

test('next build starts no node, and next start serves a live page and stops its node on SIGTERM', async () => {
  const app = await project(...nextFiles, 'app/page.tsx');
  const layout =
    'export default ({ children }: { children: React.ReactNode }) => <html><body>{children}</body></html>;';
  writeFileSync(join(app.cwd, 'app/layout.tsx'), layout);
  const next = installed('next/dist/bin/next');
  run(app.cwd, process.execPath, next, 'build');
  expect(existsSync(join(app.cwd, 'data'))).toBe(false);

  const server = await app.serve(
    { NEXT_MANUAL_SIG_HANDLE: 'true' },
    next,
    'start',
    '-H',
    '127.0.0.1',
    '-p',
    app.port,
  );
  expect(await app.add()).toBe('1');
  const origin = `http://localhost:${app.port}`;
  expect(await (await fetch(origin)).text()).toContain('<output>');
  if (hasChromium) {
    const browser = await launch();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    await page.goto(origin, patiently);
    const shows = (total: string) =>
      vi.waitFor(async () => expect(await page.textContent('output')).toBe(total), patiently);
    await shows('1');
    await shows(await app.add());
  }
  expect(await server.end()).toBe(0);
  expect(server.output).toContain('the node is stopped');
});

test('with "module": "commonjs", every entry point has types and loads in Jest without configuration', async () => {
  const app = await project('counter.test.ts');
  // The AI SDK is published only as ES modules.
  const names = entryPoints.filter((name) => !name.startsWith('@actor/ai'));
  const imports = names.map(
    (name, index) =>
      `import * as m${index} from '${name}';\ntest('${name}', () => expect(Object.keys(m${index})).not.toEqual([]));\n`,
  );
  writeFileSync(join(app.cwd, 'entry-points.test.ts'), imports.join(''));
  writeFileSync(join(app.cwd, 'package.json'), '{}');
  app.compile('commonjs', 'counter.test.ts', 'entry-points.test.ts');

  const report = run(app.cwd, process.execPath, installed('jest/bin/jest.js'), '--json', '-i', 'test.js');
  expect(JSON.parse(report)).toMatchObject({ success: true, numPassedTests: names.length + 1 });

  // The guide's simulation also runs if Jest installs its fake timers before any import.
  const withFakeTimers = ['--config', '{"fakeTimers":{"enableGlobally":true}}', '--json', 'counter.test.js'];
  const faked = run(app.cwd, process.execPath, installed('jest/bin/jest.js'), ...withFakeTimers);
  expect(JSON.parse(faked)).toMatchObject({ success: true, numPassedTests: 1 });
});
