// Runs workflows through faults with real processes, and prints one line per trial and store. The seed
// determines which node is killed and when.
import { inspect, parseArgs } from 'node:util';
import { RandomStream } from '@actor/core/testkit';
import { load, machine } from '../machine.ts';
import { batches, deploy, kill, poison, restart, type TrialOptions } from './faults.ts';
import { memory, rate } from './limits.ts';
import type { Store } from './member.ts';
import { Nodes } from './nodes.ts';

const trials: Readonly<Record<string, (nodes: Nodes, terms: TrialOptions) => Promise<string>>> = {
  kill,
  batches,
  deploy,
  restart,
  poison,
  rate,
  memory,
};
const stores: readonly Store[] = ['raft', 'postgres', 'lmdb'];

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    runs: { type: 'string', default: '500' },
  },
});
const [seed, runs] = [Number(values.seed), Number(values.runs)];
const words = [...Object.keys(trials), ...stores];
if (
  !positionals.every((word) => words.includes(word)) ||
  ![seed, runs].every(Number.isSafeInteger) ||
  runs < 3
) {
  console.error(
    `Usage: pnpm bench trials ${words.map((word) => `[${word}]`).join(' ')} [--seed n] [--runs 500]`,
  );
  process.exit(2);
}

/** Returns the items named on the command line, or all items if none is named. */
function chosen<T extends string>(all: readonly T[]): readonly T[] {
  const named = all.filter((one) => positionals.includes(one));
  return named.length > 0 ? named : all;
}

console.log(`${machine()}\nSeed ${seed}. Load average: ${load()}.\n`);
for (const [name, trial] of Object.entries(trials)) {
  if (!chosen(Object.keys(trials)).includes(name)) continue;
  for (const store of chosen(stores)) {
    if (name === 'restart' && store !== 'postgres') continue;
    const [startMs, random] = [performance.now(), new RandomStream(`${seed} ${name} ${store}`)];
    const seen = await Nodes.runTrial(store, (nodes) => trial(nodes, { random, runs })).catch(
      (error: unknown) => {
        process.exitCode = 1;
        return `FAILED: ${inspect(error)}`;
      },
    );
    console.log(`${name} on ${store}, ${((performance.now() - startMs) / 1_000).toFixed(0)} s: ${seen}`);
  }
}
