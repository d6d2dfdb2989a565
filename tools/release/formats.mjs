// Converts the compiler's output to the two formats that are published. Only packing runs this, so the
// workspace's build doesn't pay for it.
//
// Node.js and bundlers load only the ES modules, because the `module-sync` and `module` conditions select them
// even for `require()`. A process therefore has only one copy of each package.
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

/** The modules that are started by their paths: core's worker thread, the CLIs, and what they run in an application. */
const programs = ['threads/system-entry.js', 'cli/main.js', 'cli/dev-hook.js', 'cli/cluster-node.js'];
/** The modules that find a program relative to their own file, so they must keep their paths. */
const locators = [
  { name: 'runtime/system-worker-url', test: /system-worker-url\.js$/ },
  { name: 'cli/dev-hook-url', test: /dev-hook-url\.js$/ },
];
/** The small modules of core that declare a contract. Each would be a file of its own, because other entry points use it. */
const declarations = { name: 'declarations', test: /contract[/\\](protocol|collection|presence|topic)\.js$/ };

/**
 * Writes the ES modules and the CommonJS files of one package.
 * @param {string} source - the absolute path of the compiler's output
 * @param {string[]} entryPoints - paths relative to `source`, which stay the same in each format
 * @param {{ esm: string, cjs: string }} targets - the absolute path of each format's folder
 */
export async function buildFormats(source, entryPoints, targets) {
  const compiled = filesIn(source).filter((path) => path.endsWith('.js') && !path.startsWith(targets.esm));
  const changedAt = Math.max(...[...compiled, fileURLToPath(import.meta.url)].map(modifiedAt));
  const ownPrograms = programs.filter((path) => existsSync(join(source, path)));

  // Node.js loads a few large files several times faster than hundreds of small ones. Code that several entry
  // points use goes into shared chunks, so that each class exists once.
  await convert(
    { source, changedAt, entryPoints: [...entryPoints, ...ownPrograms] },
    {
      dir: targets.esm,
      format: 'esm',
      entryFileNames: '[name].js',
      chunkFileNames: ({ name }) =>
        locators.some((one) => one.name === name) ? '[name].js' : 'shared-[hash].js',
      codeSplitting: { groups: [...locators, declarations] },
      minifyInternalExports: false,
      comments: { annotation: true, jsdoc: false },
      sourcemap: compiled.every((path) => existsSync(`${path}.map`)),
      sourcemapExcludeSources: true,
    },
  );
  // CommonJS is for Jest, whose default loader can't read ES modules.
  await convert(
    { source, changedAt, entryPoints },
    {
      dir: targets.cjs,
      format: 'cjs',
      entryFileNames: '[name].cjs',
      preserveModules: true,
      preserveModulesRoot: source,
      strict: true,
      comments: false,
    },
  );
}

/** Writes one format, unless its files are newer than `changedAt`. */
async function convert({ source, changedAt, entryPoints }, options) {
  const input = Object.fromEntries(
    entryPoints.map((path) => [path.replace(/\.js$/, ''), join(source, path)]),
  );
  const entryFiles = Object.keys(input).map((name) =>
    join(options.dir, options.entryFileNames.replace('[name]', name)),
  );
  if (entryFiles.every((path) => modifiedAt(path) > changedAt)) return;

  const { rolldown } = await import('rolldown');
  const build = await rolldown({
    input,
    cwd: source,
    // For the platform `node`, the bundler's helpers import `node:module`, which browsers lack.
    platform: options.format === 'esm' ? 'neutral' : 'node',
    external: (id) => !id.startsWith('.') && !isAbsolute(id),
    preserveEntrySignatures: 'strict',
    tsconfig: false,
    treeshake: false,
    plugins: [consoleScript, options.sourcemap && compilerSourceMaps],
  });
  const { output } = await build.generate({ ...options, keepNames: true, minify: false });
  await build.close();
  const files = new Map(output.map((file) => [join(options.dir, file.fileName), file.code ?? file.source]));
  mkdirSync(options.dir, { recursive: true });
  // The entry points are written last, because their times show that the conversion is complete.
  for (const [path, code] of files) if (!entryFiles.includes(path)) replace(path, code);
  for (const path of filesIn(options.dir)) if (!files.has(path)) rmSync(path, { force: true });
  for (const path of entryFiles) replace(path, files.get(path));
}

/** Replaces the module that bundles the console's script with one that returns the result. */
const consoleScript = {
  name: 'console-script',
  async load(path) {
    if (!path.endsWith(join('page', 'script.js'))) return null;
    const { loadScript } = await import(pathToFileURL(path).href);
    const code = `export const loadScript = async () => ${JSON.stringify(await loadScript())};`;
    return { code, map: { mappings: '' } };
  },
};

/** Reads the compiler's source maps, so that the published ones point to the TypeScript sources. */
const compilerSourceMaps = {
  name: 'compiler-source-maps',
  load: (path) =>
    isAbsolute(path) ? { code: readFileSync(path, 'utf8'), map: readFileSync(`${path}.map`, 'utf8') } : null,
};

const modifiedAt = (path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;

const filesIn = (folder) =>
  readdirSync(folder, { recursive: true })
    .filter((name) => /\.(c?js|map)$/.test(name))
    .map((name) => join(folder, name));

/** Replaces a file atomically, because several tests may pack the same package at once. */
function replace(path, code) {
  // npm and pnpm never pack a file whose name ends with `.orig`.
  const temporary = `${path}.${process.pid}.orig`;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(temporary, code);
  renameSync(temporary, path);
}
