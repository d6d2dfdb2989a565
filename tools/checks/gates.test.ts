// Checks the gates of stored formats and of messages between nodes. Every node of a cluster has at least the previous
// release's version, so a gate at or below it is always open, and the code for its other case must be deleted.
import { expect, test } from 'vitest';
import { previousProtocolVersion, protocolVersion } from '../../packages/client/src/wire/frames.ts';
import {
  gatedFixes,
  previousReleaseVersion,
  releaseVersion,
} from '../../packages/cluster/src/clustering/remoting/versions.ts';
import { read, sources } from '../workspace.ts';

/** These files track and commit the version, and gate no format. */
const exempt = [
  'cluster-manager.ts',
  'clustering/ownership/shard-table.ts',
  'clustering/remoting/handshakes.ts',
  'node/cluster-upgrade.ts',
  'node/cross-incarnation-context.ts',
  'node/initial-version.ts',
  'node/member-versions.ts',
].map((path) => `packages/cluster/src/${path}`);

const gatePattern =
  /\b(?:isActive|hasVersion)\((?<stored>[^)]+)\)|\blinkVersion\([^)]*\)(?:\s*>=\s*(?<link>\w+))?/g;

/** Returns the gates whose version is not a literal number above `previous`, up to `current`. */
function invalidGates(source: string, previous: number, current: number): readonly string[] {
  const code = source.replaceAll(/\/\*[^]*?\*\/|^\s*\/\/.*/gm, '');
  return [...code.matchAll(gatePattern)].flatMap(({ 0: gate, groups }) => {
    const version = Number(groups?.['stored'] ?? groups?.['link']);
    return version > previous && version <= current ? [] : gate;
  });
}

test('every gate is above the previous release’s version', () => {
  const invalid = sources
    .filter((path) => !exempt.includes(path))
    .flatMap((path) =>
      invalidGates(read(path), previousReleaseVersion, releaseVersion).map((gate) => `${path}: ${gate}`),
    );
  expect(invalid).toEqual([]);
  expect(gatedFixes.filter(({ version }) => version <= previousReleaseVersion)).toEqual([]);
});

test.each([
  'isActive(8)',
  'isActive(10)',
  'hasVersion(8)',
  'isActive(patchVersion)',
  'linkVersion(to) >= 8',
  'linkVersion(to) >= framesVersion',
  'linkVersion(to)',
])('the check rejects %s in release 9', (gate) => {
  expect(invalidGates(`if (cluster.${gate}) write();`, 8, 9)).toEqual([gate]);
});

test('the gates of release 9 fail the check in release 10', () => {
  const source = 'table.isActive(9) && handshakes.linkVersion(to) >= 9 && loader.isActive()';
  expect(invalidGates(source, 8, 9)).toEqual([]);
  expect(invalidGates(source, 9, 10)).toEqual(['isActive(9)', 'linkVersion(to) >= 9']);
});

test('the client protocol has the versions of the release, and no gate at or below the previous one', () => {
  expect([previousProtocolVersion, protocolVersion]).toEqual([previousReleaseVersion, releaseVersion]);
  const stale = sources
    .filter((path) => /^packages\/(client|gateway)\/src\//.test(path))
    .flatMap((path) =>
      [...read(path).matchAll(/\bversion (?:>=|<) (\d+)/g)]
        .filter(([, version]) => Number(version) <= previousProtocolVersion)
        .map(([gate]) => `${path}: ${gate}`),
    );
  expect(stale).toEqual([]);
});
