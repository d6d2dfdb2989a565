// The entry point of `npm run chat`. Bundles the browser code, starts three nodes behind a load balancer, and
// cleans up on Ctrl+C.

import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { build } from 'rolldown';
import { balancer } from './demo/balancer.ts';
import { Fleet } from './demo/fleet.ts';
import { reservePorts } from './demo/ports.ts';

const { port } = parseArgs({ options: { port: { type: 'string' } } }).values;

/** Listens on loopback only, because anyone who can reach this address can kill nodes. Returns the URL. */
async function listen(server: Server): Promise<string> {
  const listenOn = (number: number) => once(server.listen(number, '127.0.0.1'), 'listening');
  await (port === undefined ? listenOn(3_000).catch(() => listenOn(0)) : listenOn(Number(port)));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const shutdown = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => shutdown.abort());

const dir = await mkdtemp(join(tmpdir(), 'chat-'));
let running: Promise<void>[] = [];
try {
  const script = join(dir, 'page.js');
  const input = fileURLToPath(new URL('./page/main.js', import.meta.url));
  await build({ input, platform: 'browser', output: { file: script, minify: true } });

  const fleet = new Fleet(await Promise.all([1, 2, 3].map(reservePorts)), dir, script);
  const address = await listen(balancer(fleet));
  void Promise.all(fleet.nodes.map((node) => node.waitUntilUp())).then(() =>
    console.log(`\nThe chat is at ${address}\nPress Ctrl+C to stop.\n`),
  );
  running = fleet.nodes.map((node) => node.run(shutdown.signal));
  await Promise.all(running);
} catch (error) {
  console.error(`The chat demo failed: ${String(error)}`);
  process.exitCode = 1;
}
shutdown.abort();
await Promise.allSettled(running);
await rm(dir, { recursive: true, force: true });
process.exit();
