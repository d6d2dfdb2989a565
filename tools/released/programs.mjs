// Reads the fixtures of each release, and unpacks its bundles and its programs.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { brotliDecompressSync } from 'node:zlib';
import { tonightsShare } from '../../packages/testkit/test/rotation.mjs';

const folder = dirname(fileURLToPath(import.meta.url));

/** Returns the names of all releases that have fixtures, oldest first. */
export const releases = () => readFileSync(join(folder, 'releases.txt'), 'utf8').trim().split(/\s+/);

export const latestRelease = () => releases().at(-1) ?? '';

/**
 * Returns true for the latest release, and for tonight's share of the earlier ones.
 * @param {string} release
 */
export const runsTonight = (release) =>
  release === latestRelease() || tonightsShare(releases().slice(0, -1)).includes(release);

/** Returns the decompressed content of one fixture file of a release. */
export const released = (release, file) =>
  brotliDecompressSync(readFileSync(join(folder, 'releases', release, file)));

/** Unpacks a bundle into `directory`, next to the native modules that it needs, and imports it. */
export function importBundle(release, name, directory) {
  const bundleDir = mkdtempSync(join(directory, `${release}-`));
  symlinkSync(join(folder, '../../packages/storage-lmdb/node_modules'), join(bundleDir, 'node_modules'));
  // Vitest doesn't transform the files of a `node_modules` folder, which saves many seconds.
  const file = join(bundleDir, 'bundle', 'node_modules', name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, released(release, `${name}.br`));
  return import(pathToFileURL(file).href);
}

/** Returns the release's version of `storeIn` from `lmdb-store.mjs`. The bundle is unpacked into `directory`, which must exist. */
export const releasedLmdbStore = async (release, directory) =>
  (await importBundle(release, 'lmdb-store.mjs', directory)).storeIn;

/**
 * Returns the release's version of `packages.mjs`. The bundle is unpacked into `directory`, which must exist. It lacks the default
 * logger, so pass a `logger` to each node.
 * @returns {Promise<typeof import('./packages.mjs')>}
 */
export const releasedPackages = (release, directory) => importBundle(release, 'packages.mjs', directory);

/** Returns the releases that have this fixture file. */
export const releasesWith = (file) =>
  releases().filter((release) => existsSync(join(folder, 'releases', release, file)));

/** Writes files into a new folder, in which imports resolve to the current packages. The caller removes the folder. */
export function unpack(files) {
  mkdirSync(join(folder, '.cache'), { recursive: true });
  const target = mkdtempSync(join(folder, '.cache', 'programs-'));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(target, path)), { recursive: true });
    writeFileSync(join(target, path), text);
  }
  return target;
}

/** Unpacks a project that the release's generator has created, and returns its folder. `generate-projects.mjs` names the variants. */
export const unpackProject = (release, variant) =>
  unpack(JSON.parse(released(release, 'projects.json.br'))[variant]);

/**
 * Returns the release's manual and examples, by their paths in its checkout.
 * @returns {Record<string, string>}
 */
export const sourcesOf = (release) => JSON.parse(released(release, 'sources.json.br'));

/** Unpacks the release's manual and examples, and returns their folder. */
export const unpackSources = (release) => unpack(sourcesOf(release));
