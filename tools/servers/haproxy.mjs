// Finds HAProxy without installing it: in $HAPROXY_BIN (a folder), on the PATH, in an earlier download, or in
// Debian's packages. Run as a script, it prints the result as tools/servers/postgres.mjs does.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findPrograms, missingPackages } from './debian-packages.mjs';

function runs(folder, libraries = '') {
  const env = { ...process.env, LD_LIBRARY_PATH: libraries };
  return spawnSync(join(folder, 'haproxy'), ['-cc', 'version_atleast(2.6)'], { env }).status === 0;
}

/** Returns the folder that contains HAProxy, or the reason why it is not available. */
const findHaproxy = () =>
  findPrograms({
    name: 'HAPROXY',
    title: 'HAProxy 2.6 or later',
    program: 'haproxy',
    path: 'usr/sbin',
    packages: () => missingPackages('haproxy'),
    runs,
  });

if (process.argv[1] === fileURLToPath(import.meta.url)) console.log(JSON.stringify(findHaproxy()));
