// Adds the code of a release to `releases/`, built from the current checkout: single-file bundles of complete nodes, which
// preserve the release's wire and storage formats, its manual, its examples and its generated projects. It deletes the code of
// the previous release, and keeps its data. `pnpm run version` runs this script for each minor or major release.
import { appendFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { brotliCompressSync, constants } from 'node:zlib';
import { rolldown } from 'rolldown';
import { collectSources } from './collect-sources.mjs';
import { generateProjects } from './generate-projects.mjs';
import { latestRelease } from './programs.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const name = process.argv[2];
if (!name) throw new Error('Pass the name of the release, such as cluster-0.1.0.');
const folder = fileURLToPath(new URL(`releases/${name}`, import.meta.url));
if (existsSync(folder))
  throw new Error(
    `Fixtures for release ${name} already exist and must not be regenerated. Pass a new release name.`,
  );

/** The default quality takes 15 times as long, and saves only a tenth of the size. */
const compress = (text) => brotliCompressSync(text, { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } });

/** Replaces pino with a stub. The bundled nodes don't log, and pino would make each bundle half as large again. */
const stubPino = {
  name: 'stub-pino',
  resolveId: (id) => (id === 'pino' ? '\0pino' : null),
  load: (id) => (id === '\0pino' ? 'export const pino = undefined;' : null),
};

/** Bundles a program and its dependencies into one minified module, and returns the code. */
async function bundleProgram(program) {
  const bundle = await rolldown({
    input: join(root, program),
    platform: 'node',
    resolve: { conditionNames: ['@actor/source', 'node'] },
    // lmdb is a native module. The others are optional accelerators for msgpackr, pg and ws.
    external: ['lmdb', 'msgpackr-extract', 'pg-native', 'bufferutil', 'utf-8-validate'],
    plugins: [stubPino],
    // Node.js 20 can't parse `await using`.
    transform: { target: 'node20' },
  });
  const { output } = await bundle.generate({ format: 'esm', minify: true, codeSplitting: false });
  return output[0].code;
}

const programs = [
  ['node.mjs.br', 'packages/cluster/test/processes/entity-node.mjs'],
  ['gossip-node.mjs.br', 'packages/gossip/test/child-node.mjs'],
  ['store-node.mjs.br', 'tools/released/store-node.mjs'],
  ['lmdb-store.mjs.br', 'tools/released/lmdb-store.mjs'],
  ['gateway.mjs.br', 'tools/released/gateway.mjs'],
  ['packages.mjs.br', 'tools/released/packages.mjs'],
];
const files = new Map();
for (const [file, program] of programs) files.set(file, await bundleProgram(program));
files.set('sources.json.br', JSON.stringify(collectSources(root)));
files.set('projects.json.br', JSON.stringify(await generateProjects()));

mkdirSync(folder, { recursive: true });
for (const [file, text] of files) {
  writeFileSync(join(folder, file), compress(text));
  rmSync(join(folder, '..', latestRelease(), file), { force: true });
}
appendFileSync(new URL('releases.txt', import.meta.url), `${name}\n`);
console.log(`Added the fixtures for release ${name}.`);
