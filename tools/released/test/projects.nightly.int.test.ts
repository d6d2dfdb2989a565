// Tests that the projects which the generator of each release creates compile against the current packages, and pass their own tests.

import { spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { packages, root } from '../../workspace.ts';
import { releasesWith, runsTonight, unpackProject } from '../programs.mjs';

const tsc = join(root, 'node_modules/.bin/tsc');

/** Returns the output of a command that must succeed. */
function run(cwd: string, command: string, ...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(command, args, { cwd, encoding: 'utf8', timeout: 600_000 });
  expect(status, stdout + stderr).toBe(0);
  return stdout;
}

beforeAll(() => void run(root, tsc, '-b', ...packages.map(({ path }) => path)));

const chosen = releasesWith('projects.json.br').filter(runsTonight);

describe.each(chosen)('the generated project of release %s', (release) => {
  // Each feature is on in two of these variants and off in the other two.
  test.each(['raft', 'raft-web-workflow', 'postgres-web', 'postgres-workflow'])(
    'compiles and passes its tests (%s)',
    (variant) => {
      const folder = unpackProject(release, variant);
      // This workspace has neither esbuild nor tsx. Only the development server calls esbuild, and tsc compiles the tests.
      writeFileSync(join(folder, 'src/esbuild.d.ts'), "declare module 'esbuild';\n");
      run(folder, tsc, '--noEmit', 'false', '--rootDir', 'src', '--outDir', 'dist', '--singleThreaded');
      const files = readdirSync(join(folder, 'dist')).filter((name) => name.endsWith('.test.js'));
      expect(files).toContain('cart.test.js');
      const report = run(join(folder, 'dist'), process.execPath, '--test', '--test-reporter=tap', ...files);
      expect(report).toMatch(/^# pass [1-9]/m);
    },
  );
});
