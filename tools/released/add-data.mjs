// Adds data written by the built packages to the folder of a release: `pnpm --filter tool-released run add-data RELEASE`.
// It needs PostgreSQL, and `pg_dump` on the PATH.
import { existsSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'rolldown';

const path = (name) => fileURLToPath(new URL(name, import.meta.url));
const folder = path(`releases/${process.argv[2]}`);
if (!existsSync(folder)) throw new Error(`${folder} does not exist. Name a release that add.mjs has added.`);

// Node 20 can't run TypeScript, so the writer is bundled first. Each module keeps the URL of its source file.
const file = path('.cache/write-data.mjs');
const keepUrls = {
  name: 'keep-urls',
  transform: (code, id) => code.replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id).href)),
};
await build({
  input: path('data/write.ts'),
  platform: 'node',
  external: [/^@actor\//, /^ai($|\/)/, 'zod'],
  plugins: [keepUrls],
  // Node.js 20 can't parse `await using`.
  transform: { target: 'node20' },
  output: { file },
});
// Runs store the stacks of their errors, which must not name the folder of this checkout.
Error.prepareStackTrace = (error, frames) =>
  // oxlint-disable-next-line typescript/no-base-to-string -- V8's call sites have a toString() that their type omits
  [error, ...frames].join('\n    at ').replaceAll(path('../..'), '/');
const { writeFixtures } = await import(pathToFileURL(file).href);
await writeFixtures(folder);
