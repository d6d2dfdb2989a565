// Runs the latest release's manual, and the tests of its examples and generated projects, on the current packages. Exactly the
// programs in `breaks.ts` must fail.

import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { JsonTestResults } from 'vitest/reporters';
import { type Example, missingOutput, runPages } from '../../readme/test/examples.int.ts';
import { filesReachedFrom } from '../../testing/imports.mjs';
import { root } from '../../workspace.ts';
import {
  blocks,
  compile,
  compileExample,
  compileProject,
  type Errors,
  exampleFolders,
  expectFailures,
  listedFailures,
  sources,
  unpackExamples,
  unpackManual,
  variants,
} from './released-programs.int.ts';

const timeout = 900_000;
vi.setConfig({ testTimeout: timeout, hookTimeout: timeout });

/** Runs the blocks, and returns the errors by page. A page of the README or a guide must also print what its comments show. */
function runBlocks(folder: string, chosen: readonly Example[]): Errors {
  const errors: Errors = {};
  for (const { path, printed, failure } of runPages(folder, chosen, [
    ...new Set(chosen.map((one) => one.path)),
  ])) {
    const showsOutput = path === 'README.md' || path.startsWith('docs/guides/');
    const ofPage = chosen.filter((one) => showsOutput && one.path === path);
    const missing = missingOutput(ofPage, printed.split('\n').filter(Boolean));
    if (failure !== undefined) errors[path] = `${failure}\n${printed}`;
    else if (missing.length > 0) errors[path] = `The output lacks: ${missing.join('\n')}`;
  }
  return errors;
}

test('the manual runs', async () => {
  const folder = await unpackManual();
  compile(folder, String, '--noCheck');
  const programs = blocks.filter(({ runs }) => runs);
  const listed = listedFailures(
    'run',
    blocks.map(({ module }) => module),
  );
  const errors = runBlocks(
    folder,
    programs.filter(({ module }) => !(module in listed)),
  );
  // Each listed block runs alone, so that it doesn't end its page.
  for (const block of programs.filter(({ module }) => module in listed))
    for (const error of Object.values(runBlocks(folder, [block]))) errors[block.module] = error;
  expectFailures(errors, listed);
});

/** The tests with these helpers check the repository's files or drive a browser. */
const isLeftOut = (helper: string): boolean => /\/(workspace|chromium\.int)\.ts$/.test(helper);

/** Returns an example's quick and slow tests, and the test of its demo. */
const testsOf = (example: string): string[] =>
  Object.keys(sources)
    .filter((path) => path.startsWith(`${example}/test/`) && path.endsWith('.test.ts'))
    .filter((path) => !path.includes('.nightly.') || basename(path).startsWith(`${basename(example)}.`))
    .filter((path) => !filesReachedFrom(path, sources).some(isLeftOut))
    .filter((path) => !sources[path]?.includes('/docs/'));

describe('the examples', () => {
  let checkout: string;
  beforeAll(() => {
    checkout = unpackExamples();
    for (const example of exampleFolders) compileExample(checkout, example, '--noCheck');
    const config = `import { built } from ${JSON.stringify(join(root, 'tools/testing/projects.ts'))};
      export default built('released', { maxWorkers: 1 });`;
    writeFileSync(join(checkout, 'vitest.config.mjs'), config);
  });
  afterAll(() => rmSync(checkout, { recursive: true }));

  test.for(exampleFolders)('%s passes its tests', (example) => {
    const [files, report] = [testsOf(example), join(checkout, `${basename(example)}.json`)];
    expect(files).not.toEqual([]);
    const args = [
      'node_modules/vitest/vitest.mjs',
      'run',
      ...files,
      '--reporter=json',
      `--outputFile=${report}`,
    ];
    const { status, stderr } = spawnSync(process.execPath, args, {
      cwd: checkout,
      encoding: 'utf8',
      timeout,
    });
    const { testResults } = JSON.parse(readFileSync(report, 'utf8')) as JsonTestResults;
    expect(testResults).toHaveLength(files.length);
    const errors: Errors = {};
    for (const { name, message, assertionResults } of testResults) {
      const file = relative(checkout, name);
      if (message !== '') errors[file] = message;
      for (const one of assertionResults)
        if (one.status === 'failed') errors[`${file} > ${one.title}`] = one.failureMessages?.join('\n') ?? '';
    }
    expectFailures(errors, listedFailures('run', [`${example}/`]));
    // An unhandled error fails the run, but no test.
    if (Object.keys(errors).length === 0) expect(status, stderr).toBe(0);
  });
});

test.for(variants)('the generated project %s passes its tests', (variant) => {
  const cwd = join(compileProject(variant, '--noCheck').folder, 'dist');
  const errors: Errors = {};
  const files = readdirSync(cwd).filter((name) => name.endsWith('.test.js'));
  expect(files).toContain('cart.test.js');
  for (const file of files) {
    const name = `projects/${variant}/src/${file.replace(/js$/, 'ts')}`;
    const { status, stdout, stderr } = spawnSync(process.execPath, ['--test-reporter=tap', file], {
      cwd,
      encoding: 'utf8',
      timeout,
    });
    const failed = [...stdout.matchAll(/^not ok \d+ - (.*)\n((?: .*\n)*)/gm)];
    for (const [, title, error = ''] of failed) errors[`${name} > ${title}`] = error;
    if (failed.length === 0 && (status !== 0 || !/^# pass [1-9]/m.test(stdout)))
      errors[name] = stdout + stderr;
  }
  expectFailures(errors, listedFailures('run', [`projects/${variant}/`]));
});
