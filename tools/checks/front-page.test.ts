// Checks that the install commands on every page can work, before and after the first release.
import { describe, expect, test } from 'vitest';
import { installFromNpm, tarballPattern } from '../release/install-commands.mjs';
import { json, listFiles, packages, read, type Manifest } from '../workspace.ts';

const isPublished = json<Manifest>('packages/core/package.json').version !== '0.0.0';
// Changesets are read only after a release, and a generated application already has its packages.
const pages = listFiles().filter(
  (path) => path.endsWith('.md') && !/^(\.changeset|packages\/create\/template)\//.test(path),
);
const linesMatching = (pattern: RegExp): readonly string[] =>
  pages.flatMap((path) =>
    read(path)
      .split('\n')
      .flatMap((line, index) => (pattern.test(line) ? [`${path}:${index + 1} ${line}`] : [])),
  );

/** Matches a command that fetches an `@actor` package from the registry. `npx @actor/ops` runs the installed copy. */
const registryCommand =
  /\b(npm|pnpm|yarn|bun|deno) (install|i|add|create|init|dlx) [^`#]*@actor\b|\b(npx|bunx) (-\S+ )*@actor\/create/;

/** Returns the short names of the `@actor` packages that must be installed with a package. */
function neededBy(short: string): readonly string[] {
  const manifest = packages.find((one) => one.short === short)?.manifest;
  if (manifest === undefined) throw new Error(`There is no package @actor/${short}.`);
  return Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies })
    .filter((name) => name.startsWith('@actor/') && !manifest.peerDependenciesMeta?.[name]?.optional)
    .map((name) => name.slice('@actor/'.length));
}

describe('install commands', () => {
  test('the docs install from tarballs before the first release, and from npm after it', () => {
    expect(linesMatching(isPublished ? /-0\.0\.0\.tgz|not on npm yet/i : registryCommand)).toEqual([]);
  });

  test('a command that installs tarballs includes their dependencies, which npm would not find', () => {
    for (const path of pages)
      for (const [command, list = ''] of read(path).matchAll(tarballPattern)) {
        const names = list.split(',');
        expect(names, `${path}: ${command}`).toEqual(expect.arrayContaining(names.flatMap(neededBy)));
        // A shell doesn't expand braces around a single word.
        expect(command.includes('{'), `${path}: ${command}`).toBe(names.length > 1);
      }
  });

  test('the first release converts every command that installs tarballs', () => {
    expect(pages.filter((path) => installFromNpm(read(path)).includes('-0.0.0.tgz'))).toEqual([]);
    const page = '# Not on npm yet: pack.\nnpm install ../actor/tarballs/actor-{core,raft}-0.0.0.tgz zod\n';
    expect(installFromNpm(page)).toBe('npm install @actor/core @actor/raft zod\n');
  });
});
