// Finds the PostgreSQL executables without installing them: in $POSTGRES_BIN (a folder), on the PATH, in
// Debian's folders, in an earlier download, or in Debian's packages. If $POSTGRES_VERSION is set, such as to
// 13, it accepts only that version and also tries conda-forge.
//
// Run as a script, it prints `{ "folder": … }`, or `{ "why": … }` if PostgreSQL is not available.
// `libraries` is the path of any missing libraries, and `user` is the user to run the server as.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { fromConda } from './conda-packages.mjs';
import { libraryPathOf, missingPackages, unpack, unpackedFolder } from './debian-packages.mjs';

/** The user to run the server as, because PostgreSQL refuses to run as root. */
const user = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};
/** Dependencies that aren't needed: service management, locales, Perl and JIT compilation. */
const unneeded =
  /^(locales|perl|debconf|ssl-cert|postgresql-(client-)?common|libllvm|sysstat|ucf|libjson-perl)/;

const versionsIn = (folder) =>
  existsSync(folder) ? readdirSync(folder).map((version) => join(folder, version, 'bin')) : [];

/** Returns the major version in the folder if both `postgres` and `initdb` run and agree, or else NaN. */
function versionOf({ folder, libraries = '' }) {
  const env = { ...process.env, LD_LIBRARY_PATH: libraries };
  const [server, maker] = ['postgres', 'initdb'].map((name) => {
    const options = { ...user, env, cwd: '/', encoding: 'utf8' };
    const { stdout } = spawnSync(join(folder, name), ['--version'], options);
    return Number(/\(PostgreSQL\) (\d+)/.exec(stdout ?? '')?.[1]);
  });
  return server === maker ? server : Number.NaN;
}

const runs = (found) => versionOf(found) >= 13;

function unpackedIn(root) {
  const libraries = libraryPathOf(root);
  return versionsIn(join(root, 'usr/lib/postgresql'))
    .map((folder) => ({ folder, libraries }))
    .find(runs);
}

/** Returns the folder that contains the executables, or the reason why they are not available. */
export function findPostgres() {
  const { POSTGRES_BIN: given, POSTGRES_MISSING: why, POSTGRES_VERSION: version } = process.env;
  // Reuse the result of an earlier search, because a failed search is slow.
  if (why && !version) return { why };
  const onPath = (process.env.PATH ?? '')
    .split(delimiter)
    .filter((folder) => existsSync(join(folder, 'initdb')));
  const known = [...(given ? [given] : []), ...onPath, ...versionsIn('/usr/lib/postgresql')];
  if (version) return ofVersion(version, known);
  const found = known.map((folder) => ({ folder })).find(runs) ?? unpackedIn(unpackedFolder('postgres'));
  if (found) return { ...found, user };
  const { folder, why: whyNot } = unpack('postgres', packages, (root) => unpackedIn(root) !== undefined);
  return folder === undefined
    ? { why: `there is no PostgreSQL 13 or later on the PATH, and ${whyNot}` }
    : { ...unpackedIn(folder), user };
}

function ofVersion(version, known) {
  const isWanted = (folder) => versionOf({ folder }) === Number(version);
  const installed = known.find(isWanted);
  if (installed !== undefined) return { folder: installed, user };
  const { folder, why } = fromConda(`postgresql=${version}`, (root) => isWanted(join(root, 'bin')));
  return folder === undefined
    ? { why: `this machine has no PostgreSQL ${version}, and ${why}` }
    : { folder: join(folder, 'bin'), user };
}

/** Returns the Debian packages to download: PostgreSQL and its dependencies that are not installed. */
const packages = () => missingPackages('postgresql').filter((name) => !unneeded.test(name));

/** Returns the notice that the PostgreSQL tests are skipped. */
export function postgresBanner(why) {
  return `\n  !! The tests against a real PostgreSQL are SKIPPED: ${why}.\n  !! Install it, or set POSTGRES_BIN to the folder that has postgres, initdb and pg_ctl.\n`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) console.log(JSON.stringify(findPostgres()));
