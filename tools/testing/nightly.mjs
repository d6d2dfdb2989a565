// Runs every test that `.ci/run` leaves out: `pnpm test:nightly [PART [ARGUMENT…]]`. Without a part, it runs all
// of them, even after one has failed. The arguments go to the part's command, such as a filter for Vitest.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isFullSizeOn, tonight } from '../../packages/testkit/test/rotation.mjs';
import { packPackages } from '../release/pack-packages.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const reporters = ['--reporter=default', '--reporter=./tools/reporting/slowest.mjs'];
const vitest = (mode) => ['vitest', 'run', '--mode', mode, ...reporters];

const parts = {
  files: vitest('nightly'),
  seeds: vitest('seeds'),
  postgres: vitest('postgres'),
  nodes: vitest('quick'),
  packages: ['turbo', 'run', 'build', 'typecheck'],
  rehearsal: ['node', 'tools/release/release-rehearsal.mjs'],
};

const [chosen, ...extra] = process.argv.slice(2);
if (chosen !== undefined && !Object.hasOwn(parts, chosen)) {
  console.error(`The nightly suite has no part "${chosen}". Use one of: ${Object.keys(parts).join(', ')}.`);
  console.error(`To filter the nightly files by name, run: pnpm test:nightly files ${chosen}`);
  process.exit(1);
}

// All parts get the same night, even if the run passes midnight.
process.env.NIGHT ||= String(new Date().getUTCDay());
const night = tonight();
const partTimeoutMs = 180 * 60_000;

// The tests start thousands of processes that load the same modules. Node.js 20 ignores the variable.
const NODE_COMPILE_CACHE = mkdtempSync(join(tmpdir(), 'actor-compile-cache-'));
process.once('exit', () => rmSync(NODE_COMPILE_CACHE, { recursive: true, force: true }));

/** Runs a command, and returns true if it succeeds. */
function run([command, ...args], variables = {}) {
  const env = { ...process.env, NODE_COMPILE_CACHE, SLOWEST_FILES: 'Infinity', ...variables };
  const { status, error } = spawnSync(command, args, {
    cwd: root,
    env,
    stdio: 'inherit',
    timeout: partTimeoutMs,
  });
  if (error) console.error(`${command}: ${error.message}`);
  return status === 0;
}

/** Packs the packages once for all tests that install them, and then runs the command. */
function runWithTarballs(command) {
  const folder = mkdtempSync(join(tmpdir(), 'actor-tarballs-'));
  try {
    packPackages(folder);
    return run(command, { TEST_TARBALLS: folder });
  } catch {
    // Each test that needs the tarballs then packs for itself, and reports the error.
    return run(command);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Runs the command on the Node.js versions that development doesn't use. npm fetches them. */
function runOnOtherNodes(command) {
  if (!isFullSizeOn('Sunday')) {
    console.log('This part runs only on Sunday.');
    return true;
  }
  return [22, 26]
    .map((major) => run(['npm', 'exec', '--yes', `--package=node@${major}`, '--', ...command]))
    .every(Boolean);
}

const secondsSince = (startMs) => Math.round((performance.now() - startMs) / 1_000);
const results = [];
for (const name of chosen === undefined ? Object.keys(parts) : [chosen]) {
  console.log(`\n=== ${name}, NIGHT=${night}`);
  const startMs = performance.now();
  // A filter may select no test that needs the tarballs.
  const runners = { files: extra.length === 0 ? runWithTarballs : run, nodes: runOnOtherNodes };
  const hasPassed = (runners[name] ?? run)([...parts[name], ...extra]);
  if (!hasPassed) process.exitCode = 1;
  results.push(`=== ${name}: ${hasPassed ? 'passed in' : 'FAILED after'} ${secondsSince(startMs)}s`);
}
console.log(`\n${results.join('\n')}\n=== total: ${secondsSince(0)}s with NIGHT=${night}`);
