// Runs every test that `.ci/run` leaves out: `pnpm test:nightly [PART [ARGUMENT…]]`. Without a part, it runs all
// of them, even after one has failed. The arguments go to the part's command, such as a filter for Vitest.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
const partTimeoutMs = 2 * 60 * 60_000;
const reporters = ['--reporter=default', '--reporter=./tools/reporting/slowest.mjs'];
const vitest = (mode) => ['vitest', 'run', '--mode', mode, ...reporters];

const parts = {
  files: vitest('nightly'),
  seeds: vitest('seeds'),
  postgres: vitest('postgres'),
  released: ['pnpm', 'released'],
  packages: ['turbo', 'run', 'build', 'typecheck'],
  rehearsal: ['node', 'tools/release/release-rehearsal.mjs'],
};

const [chosen, ...extra] = process.argv.slice(2);
if (chosen !== undefined && !Object.hasOwn(parts, chosen)) {
  console.error(`The nightly suite has no part "${chosen}". Use one of: ${Object.keys(parts).join(', ')}.`);
  console.error(`To filter the nightly files by name, run: pnpm test:nightly files ${chosen}`);
  process.exit(1);
}

const results = [];
for (const name of chosen === undefined ? Object.keys(parts) : [chosen]) {
  console.log(`\n=== ${name}`);
  const [command, ...args] = [...parts[name], ...extra];
  const startedMs = performance.now();
  const { status, error } = spawnSync(command, args, { cwd: root, stdio: 'inherit', timeout: partTimeoutMs });
  if (error) console.error(`${command}: ${error.message}`);
  if (status !== 0) process.exitCode = 1;
  const seconds = Math.round((performance.now() - startedMs) / 1_000);
  results.push(`=== ${name}: ${status === 0 ? 'passed in' : 'FAILED after'} ${seconds}s`);
}
console.log(`\n${results.join('\n')}`);
