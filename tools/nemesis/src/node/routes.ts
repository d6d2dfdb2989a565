// Sends a node's outgoing connections through the test's proxies. With a proxy for each pair of nodes, the test can
// cut any single link. The node still advertises its real port, so a restarted node can prove that its previous
// process has exited, as in production.
import { Socket } from 'node:net';
import type { TransportFactory } from '@actor/core/plugin';

let isProbing = false;

export function redirectConnections(routes: Readonly<Record<number, number>>): void {
  Object.defineProperty(Socket.prototype, 'connect', {
    value: new Proxy(Reflect.get(Socket.prototype, 'connect'), {
      apply(connect, socket, [options, ...rest]: [{ readonly port?: number }, ...unknown[]]) {
        const port = isProbing ? undefined : routes[options.port ?? 0];
        return Reflect.apply(connect, socket, [port === undefined ? options : { ...options, port }, ...rest]);
      },
    }),
  });
}

/** Lets `isRefused` reach the other node's real port, because a proxy accepts connections for a dead node too. */
export function withDirectProbes(factory: TransportFactory): TransportFactory {
  return (context) => {
    const transport = factory(context);
    const probe = transport.isRefused?.bind(transport);
    if (probe === undefined) return transport;
    transport.isRefused = (address) => {
      isProbing = true;
      const result = probe(address);
      isProbing = false;
      return result;
    };
    return transport;
  };
}
