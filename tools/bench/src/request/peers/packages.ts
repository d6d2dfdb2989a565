// Fetches the npm packages of workerd and Restate on first use. They take 400 MB, so the workspace doesn't
// depend on them.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { cacheDir } from '../../on-disk.ts';

export interface NpmPackage {
  readonly name: string;
  readonly version: string;
  /** The `package.json` of the installation, for further dependencies or overrides. */
  readonly manifest?: object;
}

// The packages that wrap these executables are not needed. Restate's would report each installation.
export const workerdPackage: NpmPackage = {
  name: `@cloudflare/workerd-linux-${process.arch === 'x64' ? '64' : process.arch}`,
  version: '1.20261211.1',
};
export const restatePackage: NpmPackage = {
  name: `@restatedev/restate-server-linux-${process.arch}`,
  version: '1.8.1',
};
export const restateSdkPackage: NpmPackage = { name: '@restatedev/restate-sdk', version: '1.17.2' };

const prefixOf = ({ name, version }: NpmPackage): string => `${cacheDir}${name.replace('/', '-')}-${version}`;

/** Returns the folder that `fetchPackage` puts the package in. */
export const folderOf = (wanted: NpmPackage): string => `${prefixOf(wanted)}/node_modules/${wanted.name}`;

/** Installs a package in the cache, unless it is there already. An interrupted installation is never used. */
export function fetchPackage(wanted: NpmPackage): void {
  if (existsSync(folderOf(wanted))) return;
  const spec = `${wanted.name}@${wanted.version}`;
  console.error(`Fetching ${spec}.`);
  mkdirSync(cacheDir, { recursive: true });
  const prefix = mkdtempSync(`${cacheDir}npm-`);
  try {
    writeFileSync(`${prefix}/package.json`, JSON.stringify(wanted.manifest ?? {}));
    const args = ['install', '--prefix', prefix, '--ignore-scripts', '--no-audit', '--no-fund', spec];
    const { status, error, stderr } = spawnSync('npm', args, { encoding: 'utf8', timeout: 300_000 });
    if (status !== 0) throw new Error(`npm failed to install ${spec}: ${error?.message ?? stderr.trim()}`);
    renameSync(prefix, prefixOf(wanted));
  } finally {
    rmSync(prefix, { recursive: true, force: true });
  }
}
