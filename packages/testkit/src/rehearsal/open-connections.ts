// Lists the connections that this process has open, whatever their protocol. The diagnostic report of Node.js has every
// socket, including an idle one that doesn't keep the process alive.

import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';

/** A host and a port, or the path of a Unix socket. */
export interface Target {
  readonly host: string;
  readonly port?: unknown;
}

/** An element of the report's `libuv`. */
interface Handle {
  readonly type: string;
  readonly fd?: number;
  readonly writable?: boolean;
  readonly localEndpoint?: Target | string | null;
  readonly remoteEndpoint?: Target | string | null;
}

const lastStandardStream = 2;

export const formatTarget = ({ host, port }: Target): string =>
  port === undefined ? host : `${host}:${Number(port)}`;

/** Returns the known ends of each connection, the remote one first. A socket that is still connecting has none. */
export function findOpenConnections(): readonly (readonly Target[])[] {
  const { libuv } = process.report.getReport() as { readonly libuv: readonly Handle[] };
  return libuv.flatMap(({ type, fd = Infinity, writable, localEndpoint: local, remoteEndpoint: remote }) => {
    if (fd <= lastStandardStream) return [];
    // `tsx`, which runs a project's script, connects to its parent to report the imported files.
    if (typeof remote === 'string')
      return new RegExp(`[/\\\\]${process.ppid}\\.pipe$`).test(remote) ? [] : [[{ host: remote }]];
    // The client of a Unix socket has no name.
    if (typeof local === 'string' && writable === true) return [[{ host: local }]];
    if (type !== 'tcp') return [];
    if (remote) return [[remote, local as Target]];
    const isListening = Boolean(local) && writable !== true;
    return isListening ? [] : [[]];
  });
}

/** Resolves with true if an entry of `allowedHosts` names the end of a connection, which knows only its address. */
export async function isNamedBy(entries: readonly string[], { host, port }: Target): Promise<boolean> {
  if (port === undefined) return entries.includes(host);
  const addressesOf = async (name: string): Promise<readonly string[]> =>
    (await lookup(name, { all: true }).catch(() => [])).map(({ address }) => address);
  const names = entries
    .map((entry) => entry.replace(new RegExp(`:${Number(port)}$`), ''))
    .filter((name) => isIP(name) !== 0 || !/[:/\\]/.test(name));
  const [own = [], ...allowed] = await Promise.all([host, ...names].map(addressesOf));
  return allowed.flat().some((address) => own.includes(address));
}
