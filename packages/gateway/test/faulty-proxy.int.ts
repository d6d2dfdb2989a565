// A loopback TCP proxy between a browser and a server, which can inject network faults.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

interface Link {
  readonly client: Socket;
  readonly server: Socket;
  /** The directions in which nothing is forwarded any more, not even the closing of the connection. */
  stalled?: 'answers' | 'both';
}

export interface FaultyProxyOptions {
  /** A replacement for the `Host` header, as nginx sends without `proxy_set_header`. */
  readonly host?: string;
}

export async function faultyProxy(target: () => string, { host }: FaultyProxyOptions = {}) {
  const links = new Set<Link>();
  let isDown = false;
  let held: (() => unknown)[] | undefined;
  const forward = (action: () => unknown): unknown => held?.push(action) ?? action();
  const rewritten = (chunk: Buffer): Buffer =>
    host === undefined
      ? chunk
      : Buffer.from(chunk.toString('latin1').replace(/\r\nhost: [^\r]*/i, `\r\nHost: ${host}`), 'latin1');
  const proxy = createServer({ noDelay: true }, (client) => {
    if (isDown) return void client.destroy();
    const server = connect({ host: '127.0.0.1', port: Number(new URL(target()).port), noDelay: true });
    const link: Link = { client, server };
    links.add(link);
    client.on('data', (chunk) => link.stalled === 'both' || forward(() => server.write(rewritten(chunk))));
    server.on('data', (chunk) => link.stalled ?? forward(() => client.write(chunk)));
    client.on('error', () => {}).on('close', () => link.stalled ?? forward(() => server.end()));
    server.on('error', () => {}).on('close', () => link.stalled ?? forward(() => client.end()));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const cut = (): void => {
    for (const { client, server } of links) for (const socket of [client, server]) socket.destroy();
    links.clear();
  };
  return {
    origin: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    /** Closes all current connections. New connections are still accepted. */
    cut,
    /** Closes all connections, and rejects new ones until the returned function is called. */
    down(): () => void {
      isDown = true;
      cut();
      return () => void (isDown = false);
    },
    /** Stops forwarding on the current connections but leaves them open. New connections still work. */
    stall(what: 'answers' | 'both'): void {
      for (const link of links) link.stalled = what;
    },
    /** Holds back the data of current and new connections, and forwards it when the returned function is called. */
    hold(): () => void {
      const actions = (held ??= []);
      return () => {
        held = undefined;
        for (const action of actions) action();
      };
    },
    close(): void {
      cut();
      proxy.close();
    },
  };
}
