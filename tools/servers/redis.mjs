// Finds Redis without installing it: in $REDIS_BIN (a folder), on the PATH, in an earlier download, or in
// Debian's packages. Run as a script, it prints the result as tools/servers/postgres.mjs does.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findPrograms, missingPackages } from './debian-packages.mjs';

function runs(folder, libraries = '') {
  const env = { ...process.env, LD_LIBRARY_PATH: libraries };
  const { stdout } = spawnSync(join(folder, 'redis-server'), ['--version'], { env, encoding: 'utf8' });
  return stdout?.startsWith('Redis server') === true;
}

/** Returns the folder that contains `redis-server`, or the reason why it is not available. */
export const findRedis = () =>
  findPrograms({
    name: 'REDIS',
    title: 'Redis',
    program: 'redis-server',
    packages: () => missingPackages('redis-server'),
    runs,
  });

if (process.argv[1] === fileURLToPath(import.meta.url)) console.log(JSON.stringify(findRedis()));
