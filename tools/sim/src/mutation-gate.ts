// Injects each known bug into a copy of the built package, and counts the seeds needed to find it.
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Job, Outcome, SimulationName, Size } from './job.ts';
import type { MutatedSources } from './mutated-sources.ts';
import { runAll } from './pool.ts';

/**
 * A bug injected by replacing a string that occurs exactly once in a built file. If it has a schedule, every
 * run uses those faults and only the seed differs.
 */
export interface Mutation extends Pick<Job, 'size' | 'schedule'> {
  readonly row: string;
  readonly bug: string;
  /** The build directory to mutate, if the bug is in a different package from the catalogue's. */
  readonly built?: string;
  readonly file: string;
  readonly text: string;
  readonly replacement: string;
  /** True to inject the bug while its file is loaded, because other packages import the mutated one. */
  readonly isInPlace?: boolean;
  /** The replacements in other files that disable a second safeguard against the bug. Requires `isInPlace`. */
  readonly also?: readonly Required<Pick<Mutation, 'built' | 'file' | 'text' | 'replacement'>>[];
}

/** A known bug that is covered by a test instead of the simulator. */
export interface TestedBug {
  readonly row: string;
  readonly bug: string;
  /** The test's file, relative to the package's `test` folder, and its name. */
  readonly test: readonly [file: string, name: string];
  /** The reason why no simulation exposes the bug. */
  readonly why: string;
}

/** The known bugs of one package. */
export interface Catalogue {
  readonly simulation: SimulationName;
  /** Fixed parameters that override those derived from the seed. */
  readonly size?: Size;
  /** The package's build directory. */
  readonly built: string;
  readonly mutations: readonly Mutation[];
  readonly testedBugs: readonly TestedBug[];
}

export interface GateOptions {
  /** The id of the only bug to run, or undefined to run all. */
  readonly row: string | undefined;
  readonly firstSeed: number;
  readonly seeds: number;
  readonly workers: number;
}

/** The folder for mutated copies. It is inside this tool's node_modules, so that their imports resolve. */
const copies = fileURLToPath(new URL('../node_modules/.cache/mutants', import.meta.url));

/** Runs each mutation and prints its result. Returns true if the simulator found every bug. */
export async function runMutations(
  { simulation, size = {}, built, mutations, testedBugs }: Catalogue,
  { row, firstSeed, seeds, workers }: GateOptions,
): Promise<boolean> {
  const isAsked = (one: { readonly row: string }): boolean => row === undefined || one.row === row;
  let areFound = true;
  try {
    for (const mutation of mutations.filter(isAsked)) {
      const mutant = join(copies, `${mutation.row}-${mutations.indexOf(mutation)}`);
      const { schedule, isInPlace = false } = mutation;
      if (!isInPlace) writeMutant(mutation, mutation.built ?? built, mutant);
      const injected = isInPlace ? { sources: mutatedSources(mutation, built) } : { mutant };
      const given = { size: mutation.size ?? size, ...(schedule && { schedule }) };
      const first = { simulation, seed: firstSeed, ...injected, ...given };
      const found = await firstFailure(jobs(first, seeds), workers);
      areFound &&= found !== undefined;
      const how =
        found === undefined ? `NOT FOUND by ${seeds} seeds` : `${found.runs} seeds: ${reason(found.outcome)}`;
      console.log(`${mutation.row.padEnd(4)}${mutation.bug}\n      ${how}`);
    }
  } finally {
    rmSync(copies, { recursive: true, force: true });
  }
  for (const { row: name, bug, test, why } of testedBugs.filter(isAsked))
    console.log(`${name.padEnd(4)}${bug}\n      covered by a test: ${why}\n      ${test.join(': ')}`);
  return areFound;
}

/** Copies the built package to `folder` and injects the bug. */
function writeMutant(mutation: Mutation, built: string, folder: string): void {
  mkdirSync(folder, { recursive: true });
  cpSync(built, folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(folder, mutation.file), mutatedFile(mutation, built));
}

/** Returns every file that the mutation changes. */
export function mutatedSources(mutation: Mutation, built: string): MutatedSources {
  return Object.fromEntries(
    [mutation, ...(mutation.also ?? [])].map(({ built: folder = built, file, text, replacement }) => [
      pathToFileURL(join(folder, file)).href,
      mutatedFile({ ...mutation, file, text, replacement }, folder),
    ]),
  );
}

/** Returns the content of the mutation's file with the bug in it. Throws unless the text to replace occurs exactly once. */
function mutatedFile({ row, file, text, replacement }: Mutation, built: string): string {
  const [before, after, ...others] = readFileSync(join(built, file), 'utf8').split(text);
  if (after === undefined || others.length > 0)
    throw new TypeError(
      `${row}: the text to replace ${others.length === 0 ? 'is missing from' : 'occurs more than once in'} ${file}: ${text}`,
    );
  return `${before}${replacement}${after}`;
}

function* jobs(first: Job, seeds: number): Generator<Job> {
  for (let { seed } = first; seed < first.seed + seeds; seed += 1) yield { ...first, seed };
}

async function firstFailure(
  all: Generator<Job>,
  workers: number,
): Promise<{ readonly runs: number; readonly outcome: Outcome } | undefined> {
  let runs = 0;
  let first: { readonly runs: number; readonly outcome: Outcome } | undefined;
  for await (const outcome of runAll(all, workers)) {
    runs += 1;
    if (outcome.failure === undefined || first !== undefined) continue;
    first = { runs, outcome };
    // Stop starting jobs. The runs in flight finish, but don't count.
    all.return(undefined);
  }
  return first;
}

/** Returns the first violation in a failure message. */
function reason({ failure = '' }: Outcome): string {
  return (failure.split('\n')[1] ?? failure).trim();
}
