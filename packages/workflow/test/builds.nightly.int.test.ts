// Tests that runs have the same effects, results and histories however their code is built, wrapped or run.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { deserialize, serialize } from 'node:v8';
import { compileFunction } from 'node:vm';
import * as core from '@actor/core';
import { build } from 'rolldown';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import * as engine from '../src/index.ts';
import * as plain from './builds/application.ts';
import {
  type Application,
  type Checkpoint,
  finishRuns,
  type Report,
  runBothWays,
  startRuns,
} from './builds/scenario.ts';

interface Build {
  readonly minify?: boolean;
  readonly target?: string;
}

const directory = realpathSync(mkdtempSync(join(tmpdir(), 'workflow-builds-')));
afterAll(() => rmSync(directory, { recursive: true }));

const pathOf = (name: string): string => fileURLToPath(new URL(`builds/${name}`, import.meta.url));

/** Compiles the application without the engine, and loads it. */
async function compileApplication({ minify = false, target = 'esnext' }: Build): Promise<Application> {
  const { output } = await build({
    input: pathOf('application.ts'),
    external: ['@actor/core', /src\/index\.ts$/],
    transform: { target },
    output: { format: 'cjs', minify },
    write: false,
  });
  const [{ code }] = output;
  expect(/\bawait\b/.test(code.replaceAll(/\/\*[^]*?\*\/|\/\/.*/g, ''))).toBe(target !== 'es2016');
  const exports = {};
  const load = compileFunction(code, ['exports', 'require'], { filename: 'application.cjs' });
  load(exports, (id: string) => (id === '@actor/core' ? core : engine));
  return exports as Application;
}

/** Bundles the application with the engine and the cluster, and returns the path of the bundle. */
async function bundleProgram({ minify = false, target = 'esnext' }: Build): Promise<string> {
  const file = join(directory, `${target}-${minify}.mjs`);
  await build({
    input: pathOf('main.ts'),
    platform: 'node',
    // BigInt literals can't be compiled for ES2016. They stay as they are, with a warning each.
    logLevel: 'silent',
    resolve: { conditionNames: ['@actor/source', 'node', 'import'] },
    transform: { target },
    output: { file, minify, codeSplitting: false },
  });
  return file;
}

let checkpoint: Checkpoint;
let expected: Report;
beforeAll(async () => {
  checkpoint = await startRuns(plain, 'none');
  expected = await finishRuns(plain, 'none', checkpoint);
});

function runProgram(file: string, flags: readonly string[] = []): unknown {
  const options = { input: serialize(checkpoint), stdio: 'pipe', timeout: 60_000 } as const;
  return deserialize(execFileSync(process.execPath, [...flags, file], options));
}

test('the code as written has the intended effects and results', () => {
  const outcomes = Object.entries(expected).map(([id, { effects, status }]) => [
    id,
    [effects.map(({ name }) => name).join(', '), status.result ?? `${status.state}: ${status.error?.code}`],
  ]);
  const shipped = ['hold, ship, capture, unlock', 'shipped'];
  const declined = ['hold, unlock, release', 'cancelled: declined'];
  const approved = ['remind, remind', 'ada after 2 reminders'];
  expect(Object.fromEntries(outcomes)).toEqual({
    shipping: shipped,
    fallback: ['wallet, ship', 'wallet'],
    payroll: ['pay bob, pay cy, pay dan', ['ann: FinalError declined']],
    parallel: [
      expect.stringMatching(/^flight, hotel, .*ship, .*confirm ship/),
      ['confirm flight', 'confirm ship', 'confirm hotel'],
    ],
    declined,
    reminders: approved,
    remindersWithCatch: approved,
    remindersWithFinally: approved,
    losingHelper: ['', 'stuck: WORKFLOW_UNSAFE'],
    parent: ['', ['shipped', true]],
    child: shipped,
    'declined child': declined,
    versioned: ['hold, insure', 2],
  });
});

describe('runs have the same effects, results and histories, also if the plain build has started them,', () => {
  const tracings = [
    ['calls run through a one-line helper', 'helper'],
    ['is traced by wrappers that await', 'awaiter'],
    ['is traced by wrappers that subscribe with then', 'subscriber'],
    ['is traced by wrappers that chain finally', 'finalizer'],
  ] as const;

  test.each(tracings)('when the code %s', async (_, tracing) => {
    expect(await runBothWays(plain, tracing, checkpoint)).toEqual({ own: expected, continued: expected });
  });

  test.each([
    ['minified', { minify: true }, 'none'],
    ['compiled for ES2016', { target: 'es2016' }, 'none'],
    ['traced, compiled for ES2016 and minified', { minify: true, target: 'es2016' }, 'awaiter'],
  ] as const)('when the code is %s', async (_, options, tracing) => {
    const app = await compileApplication(options);
    expect(await runBothWays(app, tracing, checkpoint)).toEqual({ own: expected, continued: expected });
  });

  test('when the engine is compiled for ES2016 and minified together with the code', async () => {
    const file = await bundleProgram({ minify: true, target: 'es2016' });
    expect(runProgram(file)).toEqual({ own: expected, continued: expected, isRestricted: false });
  });

  test('under the permission model of Node.js', async () => {
    const file = await bundleProgram({ target: 'node20' });
    const flag = process.allowedNodeEnvironmentFlags.has('--permission')
      ? '--permission'
      : '--experimental-permission';
    const reports = runProgram(file, [flag, `--allow-fs-read=${file}`]);
    expect(reports).toEqual({ own: expected, continued: expected, isRestricted: true });
  });
});
