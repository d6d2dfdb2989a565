// A TCP proxy between a browser and a server of this machine, with the faults of a real network.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

interface Link {
  readonly client: Socket;
  readonly server: Socket;
  /** Nothing goes that way any more, not even the end of the connection. */
  stalled?: 'answers' | 'both';
}

export interface FaultyProxyOptions {
  /** Takes the place of the `Host` header, as in nginx without `proxy_set_header`. */
  readonly host?: string;
}

export async function faultyProxy(target: () => string, { host }: FaultyProxyOptions = {}) {
  const links = new Set<Link>();
  let isDown = false;
  const rewritten = (chunk: Buffer): Buffer =>
    host === undefined
      ? chunk
      : Buffer.from(chunk.toString('latin1').replace(/\r\nhost: [^\r]*/i, `\r\nHost: ${host}`), 'latin1');
  const proxy = createServer({ noDelay: true }, (client) => {
    if (isDown) return void client.destroy();
    const server = connect({ host: '127.0.0.1', port: Number(new URL(target()).port), noDelay: true });
    const link: Link = { client, server };
    links.add(link);
    client.on('data', (chunk) => link.stalled === 'both' || server.write(rewritten(chunk)));
    server.on('data', (chunk) => link.stalled ?? client.write(chunk));
    client.on('error', () => {}).on('close', () => link.stalled ?? server.end());
    server.on('error', () => {}).on('close', () => link.stalled ?? client.end());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const cut = (): void => {
    for (const { client, server } of links) for (const socket of [client, server]) socket.destroy();
    links.clear();
  };
  return {
    origin: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    /** Ends all connections. New ones get through. */
    cut,
    /** Ends all connections and takes no new one, until the function that it returns is called. */
    down(): () => void {
      isDown = true;
      cut();
      return () => void (isDown = false);
    },
    /** The connections of this moment stay open and fall silent for good. New ones get through. */
    stall(what: 'answers' | 'both'): void {
      for (const link of links) link.stalled = what;
    },
    close(): void {
      cut();
      proxy.close();
    },
  };
}
