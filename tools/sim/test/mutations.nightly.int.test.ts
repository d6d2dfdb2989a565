// Checks that each bug of mutations.ts is detected. A loader hook injects the bug into a child process, so no file changes.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { tonightsShare } from '../../../packages/testkit/test/rotation.mjs';
import { read, root } from '../../workspace.ts';
import { type Mutation, mutations } from './mutations.ts';

/** A change to the product can change what a seed does, so the search continues with the next seeds. */
const seedsMax = 30;
/** The time limit of one mutation, and so of its runs, which share the cores with other nightly tests. */
const timeoutMs = 900_000;

const dataUrl = (source: string): string => `data:text/javascript,${encodeURIComponent(source)}`;

/** Returns the Node.js option that injects the bug. Worker threads and child processes inherit it. */
function injectionOf({ file, text, replacement }: Mutation): string {
  const change = [pathToFileURL(join(root, 'packages', file)).href, text, replacement];
  const hooks = dataUrl(`const [file, text, replacement] = ${JSON.stringify(change)};
    export async function load(url, context, next) {
      const loaded = await next(url, context);
      return url === file ? { ...loaded, source: Buffer.from(loaded.source).toString().split(text).join(replacement) } : loaded;
    }`);
  return `--import=${dataUrl(`import { register } from 'node:module'; register(${JSON.stringify(hooks)});`)}`;
}

/** Runs one seed. Returns its output if it fails, and otherwise undefined. */
function failureOf(
  { run }: Mutation,
  seed: number,
  nodeOptions: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const command =
    'sim' in run
      ? `tools/sim/dist/main.js ${run.sim} --seeds 1 --first-seed ${seed}`
      : `node_modules/vitest/vitest.mjs run --bail 1 --maxWorkers 1 --testTimeout ${timeoutMs} ${run.vitest}`;
  const env = { ...process.env, NODE_OPTIONS: nodeOptions, NO_COLOR: '1', SEED: String(seed), RUNS: '1' };
  signal.throwIfAborted();
  return new Promise((resolve) => {
    execFile(process.execPath, command.split(' '), { cwd: root, env, signal }, (error, stdout, stderr) =>
      resolve(error === null ? undefined : stdout + stderr),
    );
  });
}

/** The runs that have passed without a bug. Several mutations share a run and a seed. */
const passedRuns = new Set<string>();

test.for(tonightsShare(mutations).map((one) => [one.guarantee, one.bug, one] as const))(
  '%s: a run fails if %s',
  { timeout: timeoutMs },
  async ([, , mutation], { signal }) => {
    const { file, text, report, seed: firstSeed = 0 } = mutation;
    expect(read(`packages/${file}`).split(text).length - 1, `the occurrences of "${text}" in ${file}`).toBe(
      1,
    );
    const lastSeed = mutation.seed === undefined ? firstSeed : firstSeed + seedsMax - 1;
    let failure = 'No run failed.';
    let seed = firstSeed;
    for (; seed <= lastSeed; seed += 1) {
      failure = (await failureOf(mutation, seed, injectionOf(mutation), signal)) ?? failure;
      if (report.test(failure)) break;
    }
    expect(failure).toMatch(report);
    const key = JSON.stringify([mutation.run, seed]);
    if (!passedRuns.has(key))
      expect(await failureOf(mutation, seed, '', signal), `seed ${seed} without the bug`).toBeUndefined();
    passedRuns.add(key);
    if (seed !== firstSeed) console.log(`Set the seed of this mutation to ${seed}.`);
  },
);
