// Warns when a node listens on loopback although it seems meant to be reachable from other machines. The
// other nodes would fail to connect, and their logs would not show why.

import { isIP } from 'node:net';
import type { Logger, NodeAddress } from '@actor/core';
import { isError, isLoopback } from '@actor/core/plugin';

export class LoopbackWarning {
  readonly #logger: Logger;
  readonly #listenAddress: NodeAddress;
  readonly #boundAddress: NodeAddress;
  #hasWarned = false;

  /**
   * Warns immediately if a host name other than localhost resolved to a loopback address.
   * @param listen - the configured address
   * @param bound - the address that the listener is bound to
   */
  constructor(logger: Logger, listen: NodeAddress, bound: NodeAddress) {
    this.#logger = logger;
    this.#listenAddress = listen;
    this.#boundAddress = bound;
    // A host name suggests that other machines are meant to connect. But many systems map their own name to
    // the loopback address 127.0.1.1 in /etc/hosts.
    if (isIP(listen.host) === 0 && !/^(localhost)?$/i.test(listen.host)) this.#warnOnce();
  }

  /**
   * Warns if the failed dial targeted another machine, which shows that the cluster is not meant to be local.
   */
  onDialFailed({ cause }: Error): void {
    const address = isError(cause) && 'address' in cause ? cause.address : undefined;
    if (typeof address === 'string' && !isLoopback(address)) this.#warnOnce();
  }

  #warnOnce(): void {
    const { host } = this.#listenAddress;
    const bound = this.#boundAddress.host;
    if (this.#hasWarned || !isLoopback(bound)) return;
    this.#hasWarned = true;
    const why = host === bound ? '' : `The host "${host}" resolves to ${bound} on this machine. `;
    this.#logger.warn(
      `${why}Other machines can't reach this node on ${bound}. Set \`host\` to an address that they can connect to.`,
    );
  }
}
