// Starts a process in a Linux network namespace that has only loopback, so that it can't reach the network.
import { spawnSync } from 'node:child_process';
import { fetchPackage, type NpmPackage } from './request/peers/packages.ts';
import type { Column } from './section.ts';

/** The command line that runs the one appended to it in a new namespace. It needs no root access. */
const offlineCommand = [
  ...['unshare', '--map-root-user', '--net'],
  ...['sh', '-c', 'PATH="$PATH:/usr/sbin:/sbin" ip link set lo up && exec "$@"', 'sh'],
];

/** Throws if this machine can't run `offlineCommand`. */
function requireNetworkNamespaces(): void {
  const [command = '', ...args] = offlineCommand;
  const { status, error, stderr } = spawnSync(command, [...args, 'true'], { encoding: 'utf8' });
  if (status !== 0)
    throw new Error(
      `It runs only in a network namespace, which needs Linux with "unshare" and "ip": ${error?.message ?? stderr.trim()}`,
    );
}

/**
 * Defines a peer that runs without a network, together with its client, after its packages are fetched. Restate looks
 * for updates when it starts, and comedy and moleculer listen on every interface.
 */
export const offlinePeer = (
  contender: string,
  ...packages: readonly NpmPackage[]
): Omit<Column, 'name' | 'role'> => ({
  contender,
  shapes: 'one',
  launcher: offlineCommand,
  prepare() {
    requireNetworkNamespaces();
    for (const wanted of packages) fetchPackage(wanted);
  },
});
