// Unpacks and compiles the latest release's manual, examples and generated projects against the current packages.

import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { type Example, examples, writeProject } from '../../readme/test/examples.int.ts';
import { type Manifest, root } from '../../workspace.ts';
import { latestRelease, sourcesOf, unpackProject, unpackSources } from '../programs.mjs';
import { breaks } from './breaks.ts';

/** The errors of the programs that have failed, by their names in `breaks.ts`. */
export type Errors = Record<string, string>;

export const sources: Readonly<Record<string, string>> = sourcesOf(latestRelease());
const paths = Object.keys(sources);

export const blocks: readonly Example[] = paths
  .filter((path) => path.endsWith('.md') && !path.startsWith('examples/'))
  .flatMap((path) => examples(path, sources[path] ?? ''));

/** The folders of the examples, such as `examples/chat`. */
export const exampleFolders: readonly string[] = paths
  .filter((path) => /^examples\/[^/]+\/package\.json$/.test(path))
  .map((path) => dirname(path));

/** Each feature of the generator is on in two of these variants and off in the other two. */
export const variants = ['raft', 'raft-web-workflow', 'postgres-web', 'postgres-workflow'] as const;

/** Returns the listed failures of one phase, for the programs whose names start with one of the prefixes. */
export function listedFailures(phase: 'compile' | 'run', prefixes: readonly string[]): Errors {
  const all = Object.values(breaks).flatMap((one) => Object.entries(one[phase] ?? {}));
  return Object.fromEntries(all.filter(([name]) => prefixes.some((prefix) => name.startsWith(prefix))));
}

/** Checks that exactly the listed programs have failed, and each with its listed error. */
export function expectFailures(errors: Errors, listed: Errors): void {
  const expected = Object.entries(listed).map(([name, text]) => [name, expect.stringContaining(text)]);
  expect(errors).toEqual(Object.fromEntries(expected));
}

/**
 * Compiles a project to its `dist`, even if it has errors.
 * @param nameOf - Returns the name of the program that has this file.
 */
export function compile(
  folder: string,
  nameOf: (file: string) => string,
  ...flags: readonly string[]
): Errors {
  // One thread needs half the CPU time, because each thread would check the shared types again.
  const args = ['--singleThreaded', '--pretty', 'false', '--noEmitOnError', 'false', ...flags];
  const { status, stdout, stderr } = spawnSync(join(root, 'node_modules/.bin/tsc'), args, {
    cwd: folder,
    encoding: 'utf8',
  });
  expect(status === 0 || stdout.includes('error TS'), stderr).toBe(true);
  const errors: Errors = {};
  for (const error of stdout.split(/^(?=\S)/m).filter(Boolean)) {
    const name = nameOf(error.slice(0, error.search(/[(:]/)));
    errors[name] = (errors[name] ?? '') + error;
  }
  return errors;
}

function removedAfterTest(folder: string): string {
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

function link(target: string, path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  symlinkSync(target, path);
}

/** Writes the manual's blocks as a project with the dependencies of today's manual, and returns its folder. */
export async function unpackManual(): Promise<string> {
  const folder = removedAfterTest(unpackSources(latestRelease()));
  link(join(root, 'tools/readme/node_modules'), join(folder, 'node_modules'));
  await writeProject(folder, blocks, './tsconfig.base.json');
  return folder;
}

/** Unpacks the examples, and returns the folder that contains `examples`. Each gets the libraries of today's example. */
export function unpackExamples(): string {
  const checkout = unpackSources(latestRelease());
  link(join(root, 'node_modules'), join(checkout, 'node_modules'));
  for (const example of exampleFolders) {
    const { dependencies, devDependencies } = JSON.parse(
      sources[`${example}/package.json`] ?? '',
    ) as Manifest;
    for (const name of Object.keys({ ...dependencies, ...devDependencies })) {
      if (name.startsWith('@actor/')) continue;
      const target = name.startsWith('example-')
        ? join(checkout, name.replace('example-', 'examples/'))
        : join(root, example, 'node_modules', name);
      link(target, join(checkout, example, 'node_modules', name));
    }
    // The packages are built already, and the release's copies of them don't exist.
    const config = JSON.parse(sources[`${example}/tsconfig.json`] ?? '') as { compilerOptions?: object };
    const compilerOptions = { ...config.compilerOptions, customConditions: [] };
    writeFileSync(
      join(checkout, example, 'tsconfig.json'),
      JSON.stringify({ ...config, compilerOptions, references: [] }),
    );
  }
  return checkout;
}

export const compileExample = (checkout: string, example: string, ...flags: readonly string[]): Errors =>
  compile(join(checkout, example), (file) => `${example}/${file}`, ...flags);

/** Unpacks and compiles a generated project. */
export function compileProject(
  variant: string,
  ...flags: readonly string[]
): { folder: string; errors: Errors } {
  const folder = removedAfterTest(unpackProject(latestRelease(), variant));
  // This workspace has neither esbuild nor tsx. Only the development server calls esbuild, and tsc compiles the tests.
  writeFileSync(join(folder, 'src/esbuild.d.ts'), "declare module 'esbuild';\n");
  const output = ['--noEmit', 'false', '--rootDir', 'src', '--outDir', 'dist'];
  return { folder, errors: compile(folder, (file) => `projects/${variant}/${file}`, ...output, ...flags) };
}
