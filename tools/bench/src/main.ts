// Runs the benchmarks and prints one table per section. These are not tests, because the results depend on
// the machine and its load.
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { failoverWithDefaults, fastFailover } from './failover/section.ts';
import { keyCost, purchaseCost } from './cost/section.ts';
import { local } from './local/section.ts';
import { load, machine } from './machine.ts';
import { programNames } from './programs.ts';
import { raft, raftInOneProcess } from './raft/section.ts';
import { remote } from './remote/section.ts';
import {
  requestBesidePeers,
  requestOnOneNode,
  requestOnThreeNodes,
  requestWithHints,
} from './request/section.ts';
import { type Column, withBaselineCheckout, type Section } from './section.ts';
import { idle } from './idle/section.ts';
import { table } from './table.ts';
import { run, type RunOptions } from './runner.ts';
import { jobs, workflow } from './workflow/section.ts';
import { cpuTimeVariable, warmUpMaxMs } from './workload.ts';

const named: Readonly<Record<string, readonly Section[]>> = {
  request: [requestBesidePeers, requestOnOneNode, requestOnThreeNodes, requestWithHints],
  cost: [keyCost, purchaseCost],
  idle: [idle],
  local: [local],
  remote: [remote],
  raft: [raft, raftInOneProcess],
  failover: [failoverWithDefaults, fastFailover],
  workflow: [workflow, jobs],
};
const sections: typeof named = { ...named, all: Object.values(named).flat() };

const usage = `Usage: pnpm bench [${Object.keys(sections).join('|')}] [--quick] [--only <workload>] [--column <name>]… [--rounds <n>] [--round-ms <ms>] [--processor-time] [--against <folder>] [--profile <folder>]
       pnpm bench ${programNames.join('|')} [options]`;

function parseCommandLine() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        /** Runs short rounds as a smoke test. The results are not meaningful. */
        quick: { type: 'boolean', default: false },
        /** Runs only the workloads whose name contains this string. */
        only: { type: 'string', default: '' },
        /** Runs only these columns, such as `--column ours --column floor` when tuning. */
        column: { type: 'string', multiple: true },
        rounds: { type: 'string' },
        /** The duration of a round. On a noisy machine, many short rounds are fairer than a few long ones. */
        'round-ms': { type: 'string' },
        /** Reports rates per second of CPU time, for running `local` on a busy machine. */
        'processor-time': { type: 'boolean', default: false },
        /** The path of another built checkout, such as the parent commit, to compare against. */
        against: { type: 'string' },
        /** The directory in which each process writes its CPU profile. */
        profile: { type: 'string' },
        help: { type: 'boolean', default: false },
      },
    });
    const [sectionName = 'all'] = positionals;
    const chosen = sections[sectionName];
    const names = chosen?.flatMap(({ workloads }) => workloads.map(({ name }) => name));
    if (values.help) console.log(usage);
    else if (values['processor-time'] && sectionName !== 'local')
      throw new TypeError('--processor-time is supported only for the local section.');
    else if (names?.some((name) => name.includes(values.only)) === false)
      throw new TypeError(
        `No workload matches "${values.only}". Use one of: ${[...new Set(names)].join(', ')}.`,
      );
    else if (chosen !== undefined) return { values, chosen };
    else
      throw new TypeError(
        `Unknown section "${sectionName}". Use one of: ${Object.keys(sections).join(', ')}.`,
      );
    return process.exit(0);
  } catch (error) {
    console.error(`${(error as Error).message}\n${usage}`);
    return process.exit(2);
  }
}

const { values, chosen } = parseCommandLine();
const runOptionsFor = ({ timing }: Section): RunOptions => ({
  ...(values.quick
    ? { rounds: 3, roundMs: 50, warmUpMs: Math.min(100, timing?.warmUpMs ?? 100), warmUpMaxMs: 100 }
    : { rounds: 7, roundMs: 300, warmUpMs: 3_000, warmUpMaxMs, ...timing }),
  ...(values.rounds === undefined ? {} : { rounds: Number(values.rounds) }),
  ...(values['round-ms'] === undefined ? {} : { roundMs: Number(values['round-ms']) }),
  profileDir: values.profile && resolve(values.profile),
});

function isAvailable({ name, prepare }: Column): boolean {
  try {
    prepare?.();
    return true;
  } catch (error) {
    console.log(`Skipping ${name}. ${(error as Error).message}`);
    return false;
  }
}

if (values['processor-time']) process.env[cpuTimeVariable] = '1';

console.log(machine());
const loadBefore = load();
console.log('Figures: median (min–max). Ratios of paired rounds: median [95 % confidence interval].\n');
for (const section of chosen) {
  const workloads = section.workloads
    .filter(({ name }) => name.includes(values.only))
    .map((workload) => (values.quick ? { ...workload, repeats: 1 } : workload));
  if (workloads.length === 0) continue;
  const columns = section.columns
    .filter(({ name }) => values.column?.includes(name) ?? true)
    .filter(isAvailable);
  const comparisons = section.comparisons.filter(({ of, to }) =>
    [of, to].every((compared) => columns.some(({ name }) => name === compared)),
  );
  const selected = { ...section, columns, workloads, comparisons };
  const narrowed =
    values.against === undefined
      ? selected
      : withBaselineCheckout(pathToFileURL(`${resolve(values.against)}/`), selected);
  const runOptions = runOptionsFor(section);
  console.log(`${runOptions.rounds} interleaved rounds of ${runOptions.roundMs} ms.`);
  const scores = await run(narrowed, runOptions, (name) => console.error(`… ${name}`));
  console.log(`\n${table(narrowed, scores, runOptions.rounds)}\n`);
}
console.log(`Load average: ${loadBefore} at the start, ${load()} at the end.`);
