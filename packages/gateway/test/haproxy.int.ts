// Starts a real HAProxy on loopback, with the configuration from the manual.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, vi } from 'vitest';
import { freePort } from '../../../tools/testing/free-port.mjs';
import { waitOptions } from './http.int.ts';

const inRepository = (path: string): string => fileURLToPath(new URL(`../../../${path}`, import.meta.url));

const { folder, libraries, why } = JSON.parse(
  spawnSync(process.execPath, [inRepository('tools/servers/haproxy.mjs')], { encoding: 'utf8' }).stdout,
) as { folder?: string; libraries?: string; why?: string };

export const hasHaproxy = folder !== undefined;
if (!hasHaproxy && process.env['REQUIRE_HAPROXY'] === '1') throw new Error(`HAProxy is required: ${why}.`);
if (!hasHaproxy) console.warn(`\n  !! The tests behind HAProxy are SKIPPED: ${why}.\n`);

interface NodePorts {
  readonly port: number;
  readonly adminPort: number;
}

/** Returns a frontend, and the manual's backend with the test's addresses. */
function configuration(port: number, nodes: readonly NodePorts[]): string {
  const guide = readFileSync(inRepository('docs/guides/routing-to-the-owner.md'), 'utf8');
  const unused = [...nodes];
  const backend = (/^```haproxy\n(.*?)^```$/ms.exec(guide)?.[1] ?? '').replace(/\S+ check port \d+/g, () => {
    const node = unused.shift();
    return `127.0.0.1:${node?.port} check port ${node?.adminPort}`;
  });
  expect(unused).toEqual([]);
  const frontend = [
    'frontend web',
    'mode http',
    `bind 127.0.0.1:${port}`,
    'timeout client 130s',
    'default_backend shop',
  ];
  return ['global', 'maxconn 100', ...frontend, backend].join('\n');
}

/** Starts HAProxy, and resolves to its port. A warning about the configuration makes it fail. */
export async function startHaproxy(nodes: readonly NodePorts[]): Promise<number> {
  const dir = mkdtempSync(join(tmpdir(), 'haproxy-test-'));
  const port = await freePort();
  const file = join(dir, 'haproxy.cfg');
  writeFileSync(file, configuration(port, nodes));
  const haproxy = spawn(join(folder ?? '', 'haproxy'), ['-db', '-dW', '-f', file], {
    env: { LD_LIBRARY_PATH: libraries },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let log = '';
  haproxy.stderr.on('data', (data: Buffer) => (log += data.toString()));
  const closed = once(haproxy, 'close');
  onTestFinished(async () => {
    haproxy.kill('SIGKILL');
    await closed;
    rmSync(dir, { recursive: true });
  });
  const isListening = vi.waitFor(async () => {
    const socket = connect(port, '127.0.0.1');
    await once(socket, 'connect');
    socket.destroy();
  }, waitOptions);
  await Promise.race([isListening, closed.then(() => Promise.reject(new Error(`HAProxy exited:\n${log}`)))]);
  return port;
}
