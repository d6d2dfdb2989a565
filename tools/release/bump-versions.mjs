// Applies the pending changesets, and adds the rules that changesets can't express. They ensure that the peer ranges
// allow only versions that work together, that a patch release never needs a newer peer, and that a generated
// application gets matching versions.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { readManifests, writeManifest } from './manifests.mjs';

const changesetCli = createRequire(import.meta.url).resolve('@changesets/cli/bin.js');
const minorOf = (version) => version.split('.', 2).join('.');

/** Below 1.0, a caret range would exclude the next minor release. */
const untilNextMajor = (version) => (version.startsWith('0.') ? `>=${version} <1.0.0` : `^${version}`);

/**
 * Core, and the packages that import `@actor/core/internal`. They also rely on each other's undocumented behaviour,
 * so they get their minor releases together, and accept only each other's patches.
 */
export const coupled = ['client', 'cluster', 'core', 'gateway', 'ops', 'testkit', 'workflow'].map(
  (short) => `@actor/${short}`,
);

/**
 * Sets the next versions in the checkout at `root`.
 * @param {string} root
 * @returns {{ name: string, version: string }[]} the packages that got a minor or major release
 */
export function bumpVersions(root) {
  const before = readManifests(root);
  releaseCoupledTogether(root, before);
  releaseGenerator(root, before);
  execFileSync(process.execPath, [changesetCli, 'version'], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const after = readManifests(root);
  const released = after.filter(({ version }, index) => minorOf(version) !== minorOf(before[index].version));
  // A minor or major release may use anything that its peers offer today, so it requires their current versions.
  for (const manifest of released)
    writePeerRanges(root, manifest, after, (peer) =>
      isCoupled(manifest) && isCoupled(peer) ? `~${peer.version}` : untilNextMajor(peer.version),
    );
  return released;
}

const isCoupled = ({ name }) => coupled.includes(name);

/** Adds a minor release of every coupled package if one of them gets more than a patch. */
function releaseCoupledTogether(root, manifests) {
  const bumps = pendingBumps(root);
  const members = manifests.filter(isCoupled);
  // A major release of a peer, such as the testkit's Raft, causes a major release of its dependent.
  const exceedsPatch = ({ name, peerDependencies = {} }) =>
    bumps.has(`${name} minor`) ||
    [name, ...Object.keys(peerDependencies)].some((cause) => bumps.has(`${cause} major`));
  if (!members.some(exceedsPatch)) return;
  const names = coupled.map((name) => `\`${name}\``).join(', ');
  addMinorChangeset(root, 'coupled-packages', coupled, `Upgrade these packages together: ${names}.`);
  // Changesets makes a major release of a package whose peer leaves its range, so widen the ranges meanwhile.
  for (const manifest of members)
    writePeerRanges(root, manifest, manifests, ({ version }) => untilNextMajor(version));
}

/**
 * Adds a minor release of the generator if a package leaves its caret range. The generator copies the ranges of its
 * development dependencies into each new application, and changesets releases nothing for those.
 */
function releaseGenerator(root, manifests) {
  const bumps = pendingBumps(root);
  const generator = manifests.find(({ name }) => name === '@actor/create');
  const leavesRange = ({ name, version }) =>
    name in generator.devDependencies &&
    (bumps.has(`${name} major`) || (bumps.has(`${name} minor`) && version.startsWith('0.')));
  if (!manifests.some(leavesRange)) return;
  const summary = 'Uses the latest releases of the other `@actor` packages.';
  addMinorChangeset(root, 'updated-dependencies', [generator.name], summary);
}

function writePeerRanges(root, manifest, manifests, rangeOf) {
  for (const peer of manifests)
    if (manifest.peerDependencies?.[peer.name])
      manifest.peerDependencies[peer.name] = `workspace:${rangeOf(peer)}`;
  writeManifest(root, manifest);
}

function addMinorChangeset(root, id, names, summary) {
  const header = names.map((name) => `'${name}': minor\n`).join('');
  writeFileSync(join(root, '.changeset', `${id}.md`), `---\n${header}---\n\n${summary}\n`);
}

/** Returns the bumps that the changesets ask for, such as `@actor/core minor`. */
function pendingBumps(root) {
  const folder = join(root, '.changeset');
  const bumps = readdirSync(folder)
    .filter((file) => file.endsWith('.md'))
    .map((file) => readFileSync(join(folder, file), 'utf8').split('---')[1] ?? '')
    .flatMap((header) => [...header.matchAll(/(@actor\/[\w-]+)\W+(minor|major)/g)]);
  return new Set(bumps.map(([, name, bump]) => `${name} ${bump}`));
}
