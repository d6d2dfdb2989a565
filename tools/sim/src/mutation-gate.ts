// Puts one bug after the other into a copy of the built package, and counts the seeds that it takes to find it.
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Job, Outcome, SimulationName, Size } from './job.ts';
import { runAll } from './pool.ts';

/**
 * Puts a bug into a file of the built package by replacing a text that occurs in it once. With a schedule, that is what goes
 * wrong in each run, and only chance differs.
 */
export interface Mutation extends Pick<Job, 'size' | 'schedule'> {
  readonly row: string;
  readonly bug: string;
  /** Where another package than that of the catalogue was built to, if the bug goes there. */
  readonly built?: string;
  readonly file: string;
  readonly text: string;
  readonly replacement: string;
}

/** A bug that a test finds. */
export interface TestedBug {
  readonly row: string;
  readonly bug: string;
  /** The file in the package's `test`, and the name of the test. */
  readonly test: readonly [file: string, name: string];
  /** Why no run shows it. */
  readonly why: string;
}

/** The known bugs of one package. */
export interface Catalogue {
  readonly simulation: SimulationName;
  /** What is not left to the seed. */
  readonly size?: Size;
  /** Where the package was built to. */
  readonly built: string;
  readonly mutations: readonly Mutation[];
  readonly testedBugs: readonly TestedBug[];
}

export interface GateOptions {
  /** Only this row. */
  readonly row: string | undefined;
  readonly firstSeed: number;
  readonly seeds: number;
  readonly workers: number;
}

/** Below the modules of this tool, so that a copy finds the packages that it imports. */
const copies = fileURLToPath(new URL('../node_modules/.cache/mutants', import.meta.url));

/** Prints a line for each bug. @returns Whether all were found. */
export async function runMutations(
  { simulation, size = {}, built, mutations, testedBugs }: Catalogue,
  { row, firstSeed, seeds, workers }: GateOptions,
): Promise<boolean> {
  const isAsked = (one: { readonly row: string }): boolean => row === undefined || one.row === row;
  let areFound = true;
  try {
    for (const mutation of mutations.filter(isAsked)) {
      const mutant = join(copies, `${mutation.row}-${mutations.indexOf(mutation)}`);
      writeMutant(mutation, mutation.built ?? built, mutant);
      const { schedule } = mutation;
      const given = { size: mutation.size ?? size, ...(schedule && { schedule }) };
      const first = { simulation, seed: firstSeed, mutant, ...given };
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
    console.log(`${name.padEnd(4)}${bug}\n      left to a test: ${why}\n      ${test.join(': ')}`);
  return areFound;
}

/** Copies the built package to `folder`, with the bug in it. */
function writeMutant(mutation: Mutation, built: string, folder: string): void {
  mkdirSync(folder, { recursive: true });
  cpSync(built, folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(folder, mutation.file), mutatedFile(mutation, built));
}

/** Returns the content of the mutation's file with the bug in it. Throws unless the text to replace occurs exactly once. */
export function mutatedFile({ row, file, text, replacement }: Mutation, built: string): string {
  const [before, after, ...others] = readFileSync(join(built, file), 'utf8').split(text);
  if (after === undefined || others.length > 0)
    throw new TypeError(
      `${row}: ${file} has the text ${others.length === 0 ? 'nowhere' : 'more than once'}: ${text}`,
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
    // Runs that are under way come to their end, and don't count.
    all.return(undefined);
  }
  return first;
}

/** What was seen first. */
function reason({ failure = '' }: Outcome): string {
  return (failure.split('\n')[1] ?? failure).trim();
}
