// Adds the compatibility fixtures of a release to `releases/`, built from the current checkout: single-file bundles of complete nodes,
// which preserve the release's wire and storage formats, the programs that were written against its public API, and its generated projects.
// `pnpm run version` runs this script for each minor or major release. Existing fixtures never change, because users still run those releases.
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { fileURLToPath } from 'node:url';
import { brotliCompressSync, constants } from 'node:zlib';
import { rolldown } from 'rolldown';
import { generateProjects } from './generate-projects.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const read = (path) => readFileSync(join(root, path), 'utf8');
const trackedFiles = (...patterns) =>
  execFileSync('git', ['ls-files', ...patterns.map((pattern) => `:(glob)${pattern}`)], {
    cwd: root,
    encoding: 'utf8',
  })
    .split('\n')
    .filter(Boolean);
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

/**
 * Bundles a program and its dependencies into one minified module, and returns the code.
 * @param {(string | RegExp)[]} external - additional modules to leave out of the bundle
 */
async function bundleProgram(program, external = []) {
  const bundle = await rolldown({
    input: join(root, program),
    platform: 'node',
    resolve: { conditionNames: ['@actor/source', 'node'] },
    // lmdb is a native module. The others are optional accelerators for msgpackr, pg and ws.
    external: ['lmdb', 'msgpackr-extract', 'pg-native', 'bufferutil', 'utf-8-validate', ...external],
    plugins: [stubPino],
    // Node.js 20 can't parse `await using`.
    transform: { target: 'node20' },
  });
  const { output } = await bundle.generate({ format: 'esm', minify: true, codeSplitting: false });
  return output[0].code;
}

/** Matches the path of a public entry point, such as `packages/core/src/testkit/index.ts` for `@actor/core/testkit`. */
const matchEntryPoint = (path) => /^packages\/([\w-]+)\/src\/(?:(\w+)\/)?index\.ts$/.exec(path);
const importPattern = /(\bfrom|\bimport\(?)(\s*)'([^']+)'/g;

/** Returns, by path, the tests, examples and documentation code blocks that import only the public API, as user code does. */
function collectPrograms() {
  const paths = trackedFiles('packages/*/test/**/*.ts', 'examples/*/src/**/*.ts', 'examples/*/test/**/*.ts');
  const sources = new Map(paths.map((path) => [path, read(path)]));
  const relativeImports = (path) =>
    [...sources.get(path).matchAll(importPattern)]
      .filter(([, , , name]) => name.startsWith('.'))
      .map(([, , , name]) => normalize(join(dirname(path), name)));
  // A file that imports an excluded file is excluded too, so repeat until no more files are removed.
  for (let size = 0; size !== sources.size;) {
    size = sources.size;
    for (const path of [...sources.keys()])
      if (!relativeImports(path).every((target) => sources.has(target) || matchEntryPoint(target)))
        sources.delete(path);
  }
  const rewritten = [...sources].map(([path, text]) => {
    const program = text.replaceAll(importPattern, (whole, word, space, name) => {
      const [, packageName, subpath] = matchEntryPoint(normalize(join(dirname(path), name))) ?? [];
      return packageName === undefined
        ? whole
        : `${word}${space}'@actor/${packageName}${subpath ? `/${subpath}` : ''}'`;
    });
    return [path, program];
  });
  for (const page of trackedFiles('README.md', 'docs/**/*.md', 'packages/*/README.md')) {
    const blocks = [...read(page).matchAll(/^```ts(?: check)?\n(?!\/\/ examples\/)([\s\S]*?)^```$/gm)];
    for (const [index, [, code]] of blocks.entries()) {
      const block = /^\/\/ ([\w-]+)\.ts\b/.exec(code)?.[1] ?? `block-${index + 1}`;
      rewritten.push([`pages/${page.slice(0, -3)}/${block}.ts`, `${code}export {};\n`]);
    }
  }
  return Object.fromEntries(rewritten.sort(([a], [b]) => (a < b ? -1 : 1)));
}

mkdirSync(folder, { recursive: true });
for (const [file, program] of [
  ['node.mjs.br', 'packages/cluster/test/processes/entity-node.mjs'],
  ['gossip-node.mjs.br', 'packages/gossip/test/child-node.mjs'],
  ['store-node.mjs.br', 'tools/released/store-node.mjs'],
  ['lmdb-store.mjs.br', 'tools/released/lmdb-store.mjs'],
  ['gateway.mjs.br', 'tools/released/gateway.mjs'],
  ['packages.mjs.br', 'tools/released/packages.mjs'],
])
  writeFileSync(join(folder, file), compress(await bundleProgram(program)));
// The workflow engine runs on later packages, so that a simulation can move runs between releases.
const engine = await bundleProgram('packages/workflow/src/index.ts', [/^@actor\//]);
writeFileSync(join(folder, 'workflow.mjs.br'), compress(engine));
writeFileSync(join(folder, 'programs.json.br'), compress(JSON.stringify(collectPrograms())));
writeFileSync(join(folder, 'projects.json.br'), compress(JSON.stringify(await generateProjects())));
appendFileSync(new URL('releases.txt', import.meta.url), `${name}\n`);
console.log(`Added the fixtures for release ${name}.`);
