// Test helpers that pack the packages as they would be published, and install them with npm.
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../workspace.ts';
import { packPackages } from './pack-packages.mjs';

/** Runs a command and returns its stdout. If it fails, throws an error with all of its output. */
export function run(cwd: string, command: string, ...args: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    cwd,
    encoding: 'utf8',
    timeout: 900_000,
  });
  if (error !== undefined || status !== 0)
    throw new Error(`${command} ${args.join(' ')}\n${stdout}\n${stderr}`, { cause: error });
  return stdout;
}

export const tool = (name: string): string => join(root, 'node_modules/.bin', name);

/** Builds and packs all packages into a new folder, and returns the paths of the tarballs. */
export function pack(folder: string): readonly string[] {
  // tools/testing/nightly.mjs packs once for all tests.
  const { TEST_TARBALLS: packed } = process.env;
  if (packed) cpSync(packed, folder, { recursive: true });
  else {
    run(root, tool('tsc'), '-b');
    packPackages(folder);
  }
  return readdirSync(folder).map((name) => join(folder, name));
}

/** Runs a command that needs the registry. */
export function runInstaller(folder: string, ...command: readonly string[]): void {
  // tools/testing/projects.ts sets the certificates aside.
  const { REGISTRY_CA_CERTS: certificates } = process.env;
  const variables = certificates ? [`NODE_EXTRA_CA_CERTS=${certificates}`] : [];
  run(folder, 'env', ...variables, ...command);
}

export function npmInstall(folder: string, ...args: readonly string[]): void {
  const options = ['--prefer-offline', '--no-audit', '--no-fund', '--ignore-scripts'];
  runInstaller(folder, 'npm', 'install', ...options, ...args);
}
