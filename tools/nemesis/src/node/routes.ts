// Sends a node's outgoing connections through the test's proxies. With a proxy for each pair of nodes, the test can
// cut any single link. The node still advertises its real port, so a restarted node can prove that its previous
// process has exited, as in production.
import { Socket } from 'node:net';

export function redirectConnections(routes: Readonly<Record<number, number>>): void {
  Object.defineProperty(Socket.prototype, 'connect', {
    value: new Proxy(Reflect.get(Socket.prototype, 'connect'), {
      apply(connect, socket, [options, ...rest]: [{ readonly port?: number }, ...unknown[]]) {
        const port = routes[options.port ?? 0];
        return Reflect.apply(connect, socket, [port === undefined ? options : { ...options, port }, ...rest]);
      },
    }),
  });
}
