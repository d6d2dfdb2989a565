// Measures each feature at two sizes on one node, and sorts them by the gap: the CPU time divided by that of the floor.
import { parseArgs } from 'node:util';
import { formatNumber } from '../figure.ts';
import { load, machine } from '../machine.ts';
import { inDataDir } from '../on-disk.ts';
import { Database } from '../postgres/database.ts';
import { formatTable } from '../table.ts';
import { quantile } from '../workload.ts';
import { type Feature, features, type FloorName } from './features.ts';
import { floors } from './floors.ts';
import { type Cost, type Rig, startRig } from './rig.ts';

interface Result extends Cost {
  readonly gap: number;
}

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    rounds: { type: 'string', default: '3' },
    /** Runs each feature once, at its smaller size. The results are not meaningful. */
    quick: { type: 'boolean', default: false },
  },
});
const rounds = values.quick ? 1 : Number(values.rounds);
const chosen = Object.entries(features).filter(([name]) =>
  name.toLowerCase().includes(values.only.toLowerCase()),
);
if (chosen.length === 0 || !(rounds >= 1)) {
  console.error(
    `Usage: pnpm bench features [--only ${Object.keys(features).join('|')}] [--rounds 3] [--quick]`,
  );
  process.exit(2);
}

const sizesOf = ({ size }: Feature): number[] => (values.quick ? [size] : [size, 10 * size]);
const termsOf = ({ floor }: Feature) => Object.entries(floor) as [FloorName, number][];

/** The floor is measured right after the feature, so that both find the machine equally busy. */
async function measureOnce(rig: Rig, feature: Feature, size: number): Promise<Result> {
  const cost = await feature.run(rig, size);
  let floorMs = 0;
  for (const [name, factor] of termsOf(feature)) floorMs += factor * (await floors[name](rig, size)).cpuMs;
  return { ...cost, gap: cost.cpuMs / floorMs };
}

/** Returns the rounds of each size of each feature. */
async function measureAll(store: 'postgres' | 'raft', dir: string): Promise<Map<Feature, Result[][]>> {
  await using database = await Database.start(dir);
  await using rig = await startRig(store, database, dir);
  const results = new Map<Feature, Result[][]>();
  if (!values.quick) for (const [, feature] of chosen) await measureOnce(rig, feature, 2 * feature.size);
  for (const [name, feature] of chosen) {
    console.error(`… ${store}: ${name}`);
    const bySize = sizesOf(feature).map((size) => ({ size, samples: [] as Result[] }));
    for (let round = 0; round < rounds; round++)
      for (const { size, samples } of bySize) samples.push(await measureOnce(rig, feature, size));
    results.set(
      feature,
      bySize.map(({ samples }) => samples),
    );
  }
  return results;
}

console.log(machine());
const loadBefore = load();
const stores = [
  await inDataDir((dir) => measureAll('postgres', dir)),
  await inDataDir((dir) => measureAll('raft', dir)),
];

/** Returns the median on each store. `sizeAt` is 0 for the smaller size, and -1 for the larger. */
const medians = (feature: Feature, key: keyof Result, sizeAt: number): number[] =>
  stores.map((results) => {
    const samples = results.get(feature)?.at(sizeAt) ?? [];
    return quantile(Float64Array.from(samples, (sample) => sample[key]).sort(), 0.5);
  });
const worstGap = (feature: Feature): number => Math.max(...medians(feature, 'gap', -1));

function rowOf(feature: Feature): string[] {
  const cell = (key: keyof Result, sizeAt = -1) => medians(feature, key, sizeAt).map(formatNumber).join('; ');
  return [
    feature.unit,
    sizesOf(feature)
      .map((size) => size.toLocaleString('en-US'))
      .join('; '),
    termsOf(feature)
      .map(([name, factor]) => (factor === 1 ? name : `${factor} ${name}`))
      .join(' + '),
    cell('gap'),
    cell('cpuMs', 0),
    cell('cpuMs'),
    cell('writes'),
    cell('bytes'),
  ];
}

const sorted = chosen.map(([, feature]) => feature).toSorted((a, b) => worstGap(b) - worstGap(a));
const head = ['unit', 'sizes', 'floor', 'gap', 'CPU when small, ms', 'CPU, ms', 'writes', 'bytes'];
console.log(
  `Medians of ${rounds} rounds, as "PostgreSQL; Raft", at the larger size unless a column says otherwise.\n`,
);
console.log(formatTable(head, sorted.map(rowOf)));
console.log(`\nLoad average: ${loadBefore} at the start, ${load()} at the end.`);
