// Checks lease.pml with the model checker Spin: as it is, and once without each of its rules. It needs `spin` and
// a C compiler, which Debian has as the packages spin and gcc.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const model = fileURLToPath(new URL('lease.pml', import.meta.url));
const rules = new Set(readFileSync(model, 'utf8').match(/(?<=^#ifn?def )NO_\w+/gm));
const cases = [
  { macros: [], holds: true },
  // The store's fence needs no clock.
  { macros: ['NO_CLOCKS', 'STORE_ONLY'], holds: true },
  // The invariants are not met by never giving the host a lease.
  { macros: ['NEVER_HELD'], holds: false },
  ...[...rules].map((rule) => ({ macros: [rule], holds: false })),
];

const cwd = mkdtempSync(join(tmpdir(), 'actor-model-'));
process.on('exit', () => rmSync(cwd, { recursive: true, force: true }));

function run(command, ...args) {
  const { status, stdout, stderr, error } = spawnSync(command, args, { cwd, encoding: 'utf8' });
  if (status === 0) return stdout;
  console.error(`${command} failed: ${error?.message ?? stdout + stderr}. Are spin and gcc installed?`);
  return process.exit(2);
}

for (const { macros, holds } of cases) {
  run('spin', '-a', ...macros.map((macro) => `-D${macro}`), model);
  run('gcc', '-O1', '-w', '-DSAFETY', '-DBFS', '-o', 'pan', 'pan.c');
  const output = run(join(cwd, 'pan'), '-m1000000');
  const isViolated = output.includes('pan:1: assertion violated');
  const isProven = output.includes('errors: 0') && !/not completed|too small/.test(output);
  const states = /(\S+) states, stored/.exec(output)?.[1];
  const isExpected = holds ? isProven : isViolated;
  const result = isProven ? `holds in ${states} states` : isViolated ? 'is violated' : output;
  console.log(`${isExpected ? 'ok    ' : 'FAILED'} ${macros.join(' ') || 'the protocol'}: ${result}`);
  if (!isExpected) process.exitCode = 1;
}
