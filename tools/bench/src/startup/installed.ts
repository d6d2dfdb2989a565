// Sets up the benchmark's server with the packages as users install them. Their modules are bundled, so they
// load faster than the workspace's build.
import { execFile } from 'node:child_process';
import { cp, mkdir, readdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../../../..', import.meta.url));
const packages = [
  'core',
  'cluster',
  'client',
  'gateway',
  'postgres',
  'storage-lmdb',
  'transport-memory',
  'transport-tcp',
];

/**
 * Copies the server and unpacks the packages into `folder`, and returns the server's entry point. The folder
 * must be inside the benchmark's package, where the server finds its other dependencies.
 */
export async function installServer(folder: string): Promise<URL> {
  await cp(join(root, 'tools/bench/dist'), folder, { recursive: true });
  await writeFile(join(folder, 'package.json'), '{ "type": "module" }');
  const filters = packages.flatMap((name) => ['--filter', `@actor/${name}`]);
  const pack = ['-r', ...filters, 'pack', '--out', join(folder, '%s.tgz')];
  await run(join(root, 'node_modules/.bin/pnpm'), pack, { cwd: root });
  for (const name of packages) {
    const target = join(folder, 'node_modules/@actor', name);
    await mkdir(join(target, 'node_modules'), { recursive: true });
    await run('tar', ['-xzf', join(folder, `actor-${name}.tgz`), '--strip-components=1'], { cwd: target });
    // Third-party packages are linked from the workspace, so that no registry is needed.
    const dependencies = join(root, 'packages', name, 'node_modules');
    for (const dependency of await readdir(dependencies))
      if (dependency !== '@actor')
        await symlink(join(dependencies, dependency), join(target, 'node_modules', dependency));
  }
  return pathToFileURL(join(folder, 'request/server.js'));
}
