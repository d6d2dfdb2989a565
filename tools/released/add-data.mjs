// Adds data written by the built packages to the folder of a release: `pnpm --filter tool-released run add-data RELEASE`.
// It needs PostgreSQL, and `pg_dump` on the PATH.
import { existsSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { bundle } from './bundle.mjs';

const path = (name) => fileURLToPath(new URL(name, import.meta.url));
const folder = path(`releases/${process.argv[2]}`);
if (!existsSync(folder)) throw new Error(`${folder} does not exist. Name a release that add.mjs has added.`);

const file = path('.cache/write-data.mjs');
await bundle(path('data/write.ts'), file);
// Runs store the stacks of their errors, which must not name the folder of this checkout.
Error.prepareStackTrace = (error, frames) =>
  // oxlint-disable-next-line typescript/no-base-to-string -- V8's call sites have a toString() that their type omits
  [error, ...frames].join('\n    at ').replaceAll(path('../..'), '/');
const { writeFixtures } = await import(pathToFileURL(file).href);
await writeFixtures(folder);
