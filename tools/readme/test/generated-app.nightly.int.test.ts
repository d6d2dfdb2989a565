// Builds and runs the examples of every guide inside a newly generated application, with its own packages and
// compiler options. A guide's `npm install` command runs only for the guide that needs it.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { npmInstall, pack, run } from '../../release/packing.ts';
import { listFiles, read, root } from '../../workspace.ts';
import { examples, runPages, writeExamples } from './examples.int.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const guidesWithInstalls = ['docs/guides/sql.md', 'docs/guides/sub-agents.md', 'docs/guides/mcp-server.md'];
// This guide starts from an empty folder instead.
const basicGuide = 'docs/guides/basic-api.md';
const guides = listFiles().filter(
  (path) => path.startsWith('docs/guides/') && !guidesWithInstalls.includes(path) && path !== basicGuide,
);
const scratch = mkdtempSync(join(tmpdir(), 'actor-guides-'));
const app = join(scratch, 'shop');

beforeAll(() => {
  pack(join(scratch, 'actor/tarballs'));
  const create = [process.execPath, join(root, 'packages/create/dist/main.js')];
  run(scratch, 'env', 'npm_config_user_agent=npm/', ...create, 'shop', '--tarballs', 'actor/tarballs');
  npmInstall(app);
});
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

/** Adds the guides' examples to the application, builds it, and runs them. Returns the failures. */
async function buildAndRun(paths: readonly string[]) {
  const all = paths.flatMap((path) => examples(path, read(path)));
  await writeExamples(app, all);
  run(app, 'npm', 'run', 'build');
  // The build leaves out test files. The application's test script runs them instead.
  run(app, 'npm', 'test');
  const programs = all.filter(({ module, runs }) => runs && !module.endsWith('.test'));
  const pages = [...new Set(programs.map(({ path }) => path))];
  expect(pages).not.toEqual([]);
  return runPages(app, programs, pages).filter(({ failure }) => failure !== undefined);
}

test("the guides' examples compile and run without further installation", async () => {
  expect(await buildAndRun(guides)).toEqual([]);
});

test("the other guides' examples compile and run after their install commands", async () => {
  const commands = guidesWithInstalls.flatMap((path) => [...read(path).matchAll(/npm install ([^`\n]+)/g)]);
  const typed = commands.map(([, names]) => names).join(' ');
  // After a release, the commands name the packages instead of their tarballs.
  const patterns = typed.replaceAll(/@actor\/([\w-]+)/g, '../actor/tarballs/actor-$1-*.tgz');
  npmInstall(app, ...new Set(run(app, 'bash', '-c', `echo ${patterns}`).trim().split(' ')));
  expect(await buildAndRun(guidesWithInstalls)).toEqual([]);
});
