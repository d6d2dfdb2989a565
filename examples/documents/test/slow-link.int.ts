// A loopback TCP proxy whose speed a test can change. Its senders' buffers fill as on a real link.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

const sliceBytes = 16_384;

export async function slowLink(target: string) {
  const sockets = new Set<Socket>();
  const server = createServer({ noDelay: true }, (near) => {
    if (link.isDown) return void near.destroy();
    const far = connect({ host: '127.0.0.1', port: Number(new URL(target).port), noDelay: true });
    const end = () => [near, far].forEach((socket) => sockets.delete(socket.destroy()));
    for (const socket of [near, far]) sockets.add(socket.on('error', end));
    pass(near, far).then(end, end);
    pass(far, near).then(end, end);
  });

  async function pass(from: AsyncIterable<Buffer>, to: Socket): Promise<void> {
    for await (const bytes of from)
      for (let start = 0; start < bytes.length && !to.destroyed; start += sliceBytes) {
        const slice = bytes.subarray(start, start + sliceBytes);
        while (link.bytesPerSecond === 0 && !to.destroyed) await pause(20);
        if (link.bytesPerSecond < Infinity)
          await pause((1_000 * slice.length) / (link.bytesPerSecond || 1e9));
        await new Promise((resolve) => to.write(slice, resolve));
      }
  }

  await once(server.listen(0, '127.0.0.1'), 'listening');
  const link = {
    origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    /** The speed of each connection, in each direction. With 0, connections stay open but pass nothing. */
    bytesPerSecond: Infinity,
    isDown: false,
    /** Closes all connections, and rejects new ones until `restore` is called. */
    cut(): void {
      link.isDown = true;
      for (const socket of sockets) socket.destroy();
    },
    restore: (): void => void Object.assign(link, { isDown: false, bytesPerSecond: Infinity }),
    close(): void {
      link.cut();
      server.close();
    },
  };
  return link;
}
