// Bundles the browser code, starts three nodes behind a load balancer, and cleans up on Ctrl+C. The collaborative
// editor's demo uses this folder too.

import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { build } from 'rolldown';
import { balancer } from './balancer.ts';
import { Fleet } from './fleet.ts';
import { reservePorts } from './ports.ts';

interface Demo {
  /** One word. With `chat`, the variable `CHAT_LOG` shows the nodes' output. */
  readonly name: string;
  /** The entry point of a node, which sends its parent a message once it serves requests. */
  readonly node: URL;
  /** The entry point of the browser code. */
  readonly page: URL;
}

/** Listens on loopback only, because anyone who can reach this address can kill nodes. Returns the URL. */
async function listen(server: Server, port: string | undefined): Promise<string> {
  const listenOn = (number: number) => once(server.listen(number, '127.0.0.1'), 'listening');
  await (port === undefined ? listenOn(3_000).catch(() => listenOn(0)) : listenOn(Number(port)));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Runs the demo until a signal arrives, and then ends the process. */
export async function runDemo({ name, node, page }: Demo): Promise<never> {
  const { port } = parseArgs({ options: { port: { type: 'string' } } }).values;
  const shutdown = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => shutdown.abort());

  const dir = await mkdtemp(join(tmpdir(), `${name}-`));
  let running: Promise<void>[] = [];
  try {
    const script = join(dir, 'page.js');
    await build({ input: fileURLToPath(page), platform: 'browser', output: { file: script, minify: true } });

    const program = { entry: node, showsOutput: Boolean(process.env[`${name.toUpperCase()}_LOG`]) };
    const fleet = new Fleet(program, await Promise.all([1, 2, 3].map(reservePorts)), dir, script);
    const address = await listen(balancer(fleet), port);
    void Promise.all(fleet.nodes.map((one) => one.waitUntilUp())).then(() =>
      console.log(`\nThe ${name} is at ${address}\nPress Ctrl+C to stop.\n`),
    );
    running = fleet.nodes.map((one) => one.run(shutdown.signal));
    await Promise.all(running);
  } catch (error) {
    console.error(`The ${name} demo failed: ${String(error)}`);
    process.exitCode = 1;
  }
  shutdown.abort();
  await Promise.allSettled(running);
  await rm(dir, { recursive: true, force: true });
  process.exit();
}
