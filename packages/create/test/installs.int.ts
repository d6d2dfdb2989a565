// Two ways to provide the packages of generated applications. Both leave the packed command in `package`, the
// tarballs for its `--tarballs` flag in `tarballs`, and the packages of all variants in `install/node_modules`.

import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { npmInstall, pack, run, tool } from '../../../tools/release/packing.ts';
import { packages, root } from '../../../tools/workspace.ts';
import { type Feature, features } from '../src/arguments.ts';
import { buildManifest } from '../src/manifest.ts';

export function generate(scratch: string, name: string, enabled: readonly Feature[]): void {
  const flags = enabled.map((feature) => `--${feature}`);
  const command = ['package/dist/main.js', name, ...flags, '--tarballs', 'tarballs'];
  run(scratch, 'env', 'npm_config_user_agent=npm/', process.execPath, ...command);
}

/** Packs all packages and unpacks the command, but installs nothing. Returns the paths of the tarballs. */
function packTarballs(scratch: string): readonly string[] {
  const tarballs = pack(join(scratch, 'tarballs'));
  run(scratch, 'tar', '-xf', tarballs.find((path) => path.includes('actor-create-')) ?? '');
  return tarballs;
}

/** Packs all packages, and runs `npm install` in a generated application, as a user does. */
export function installTarballs(scratch: string): void {
  const tarballs = packTarballs(scratch);
  generate(scratch, 'install', ['postgres', 'web']);
  const embeddedStore = tarballs.filter((path) => /actor-(discovery-static|storage-lmdb)-/.test(path));
  npmInstall(join(scratch, 'install'), '--no-save', ...embeddedStore);
}

/** Links the packages that the workspace has, and installs only the others. This is several times faster. */
export function linkWorkspace(scratch: string): void {
  run(root, tool('tsc'), '-b');
  run(join(root, 'packages/create'), tool('pnpm'), 'pack', '--out', join(scratch, 'create.tgz'));
  run(scratch, 'tar', '-xf', 'create.tgz');
  mkdirSync(join(scratch, 'tarballs'));
  for (const { short } of packages) writeFileSync(join(scratch, `tarballs/actor-${short}-0.0.0.tgz`), '');

  const links = new Map(packages.map(({ manifest, path }) => [manifest.name, join(root, path)]));
  const { dependencies, devDependencies } = buildManifest('install', features, () => '');
  const missing: string[] = [];
  for (const [name, range] of Object.entries({ ...dependencies, ...devDependencies })) {
    if (links.has(name)) continue;
    const found = ['packages/create', '.']
      .map((path) => join(root, path, 'node_modules', name))
      .find(existsSync);
    if (found === undefined) missing.push(`${name}@${range}`);
    else links.set(name, found);
  }
  const folder = join(scratch, 'install');
  mkdirSync(folder);
  writeFileSync(join(folder, 'package.json'), '{}');
  npmInstall(folder, ...missing);
  for (const [name, target] of links.set('.bin/tsc', join(root, 'node_modules/typescript/bin/tsc'))) {
    const path = join(folder, 'node_modules', name);
    mkdirSync(dirname(path), { recursive: true });
    rmSync(path, { recursive: true, force: true }); // npm may have installed it as an indirect dependency
    symlinkSync(target, path);
  }
}
