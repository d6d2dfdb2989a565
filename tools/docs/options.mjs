// Writes the option pages, docs/options/PACKAGE.md, from the option tables and doc comments in the source. The pages are
// committed, and a test fails if one is out of date.
// @ts-check
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { contents } from './options/contents.mjs';
import { readSources, root } from './options/declarations.mjs';
import { generate } from './options/pages.mjs';

const { pages, problems } = generate(readSources(), contents);
const folder = new URL('docs/options/', root);
rmSync(folder, { recursive: true, force: true });
mkdirSync(folder);
for (const [name, text] of pages) writeFileSync(new URL(name, folder), text);
for (const problem of problems) console.error(problem);
if (problems.length > 0) process.exitCode = 1;
