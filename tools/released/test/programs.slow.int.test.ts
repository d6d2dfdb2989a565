// Tests that the latest release's manual, examples and generated projects compile against the current packages, except for
// the files in `breaks.ts`. The nightly suite runs them.

import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { read } from '../../workspace.ts';
import { latestRelease } from '../programs.mjs';
import { breaks } from './breaks.ts';
import {
  blocks,
  compile,
  compileExample,
  compileProject,
  exampleFolders,
  expectFailures,
  listedFailures,
  unpackExamples,
  unpackManual,
  variants,
} from './released-programs.int.ts';

const modules = blocks.map(({ module }) => module);

test('each break names a step of the upgrade from the release', () => {
  const sections = read('UPGRADING.md').split(/^## /m);
  const section = sections.find((text) => text.startsWith(`From ${latestRelease()}\n`)) ?? '';
  expect(Object.keys(breaks).filter((step) => !section.includes(`\n### ${step}\n`))).toEqual([]);
});

test.for(['compile', 'run'] as const)('each program that fails to %s belongs to the release', (phase) => {
  const prefixes = [...modules, ...exampleFolders, ...variants.map((variant) => `projects/${variant}/`)];
  expect(listedFailures(phase, prefixes)).toEqual(listedFailures(phase, ['']));
});

test('the manual compiles', async () => {
  const errors = compile(await unpackManual(), (file) => file.replaceAll(/^src\/|\.ts$/g, ''));
  expectFailures(errors, listedFailures('compile', modules));
});

describe('the examples', () => {
  let checkout: string;
  beforeAll(() => void (checkout = unpackExamples()));
  afterAll(() => rmSync(checkout, { recursive: true }));

  test.for(exampleFolders)('%s compiles', (example) =>
    expectFailures(compileExample(checkout, example), listedFailures('compile', [`${example}/`])),
  );
});

test.for(variants)('the generated project %s compiles', (variant) =>
  expectFailures(compileProject(variant).errors, listedFailures('compile', [`projects/${variant}/`])),
);
