// Runs the view seeds of the gateway and client simulation with each known bug. That simulation is a Vitest file, so
// it runs in a child process, in which a loader hook replaces the source of one built file.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { type GateOptions, mutatedSources, type Mutation } from '../mutation-gate.ts';
import { injectorOf } from '../mutated-sources.ts';
import { clientBugs } from './mutations.ts';

const root = fileURLToPath(new URL('../../../..', import.meta.url));

interface TestResult {
  readonly status: string;
  readonly failureMessages: readonly string[];
}

/** Runs each mutation and prints its result. Returns true if the simulation found every bug. */
export function runClientMutations({ row, firstSeed, seeds }: Omit<GateOptions, 'workers'>): boolean {
  let areFound = true;
  for (const mutation of clientBugs.mutations.filter((one) => row === undefined || one.row === row)) {
    const results = runSeeds(mutation, firstSeed, seeds);
    const failedAt = results.findIndex(({ status }) => status === 'failed');
    const reason = results[failedAt]?.failureMessages[0]?.split('\n')[2]?.trim();
    areFound &&= failedAt >= 0;
    const how = failedAt < 0 ? `NOT FOUND by ${seeds} seeds` : `${failedAt + 1} seeds: ${reason}`;
    console.log(`${mutation.row.padEnd(4)}${mutation.bug}\n      ${how}`);
  }
  return areFound;
}

/** Runs the seeds in order, until one fails. */
function runSeeds(mutation: Mutation, firstSeed: number, seeds: number): readonly TestResult[] {
  const options = '--mode long --project unit --bail 1 --reporter json -t views.*seed.\\d';
  const { stdout, stderr } = spawnSync(
    process.execPath,
    ['node_modules/vitest/vitest.mjs', 'run', 'clients.sim', ...options.split(' ')],
    {
      cwd: root,
      encoding: 'utf8',
      maxBuffer: 100_000_000,
      env: {
        ...process.env,
        SEED: String(firstSeed),
        RUNS: String(seeds),
        NODE_OPTIONS: `--import=${injectorOf(mutatedSources(mutation, clientBugs.built))}`,
      },
    },
  );
  const report = stdout.split('\n').find((line) => line.startsWith('{')) ?? '{"testResults":[]}';
  const { testResults } = JSON.parse(report) as { testResults: { assertionResults: TestResult[] }[] };
  const results = testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ status }) => status === 'passed' || status === 'failed');
  if (results.length === 0) throw new Error(`No seed ran for ${mutation.row}:\n${stdout}${stderr}`);
  return results;
}
