// Starts a real nginx on loopback, with the configuration from the manual.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, vi } from 'vitest';
import { Authority } from '../../transport-tcp/test/certificates.ts';
import { freePort } from '../../../tools/testing/free-port.mjs';
import { waitOptions } from './http.int.ts';

const inRepository = (path: string): string => fileURLToPath(new URL(`../../../${path}`, import.meta.url));

const { folder, libraries, why } = JSON.parse(
  spawnSync(process.execPath, [inRepository('tools/servers/nginx.mjs')], { encoding: 'utf8' }).stdout,
) as { folder?: string; libraries?: string; why?: string };

export const hasNginx = folder !== undefined;
if (!hasNginx && process.env['REQUIRE_NGINX'] === '1') throw new Error(`nginx is required: ${why}.`);
if (!hasNginx) console.warn(`\n  !! The tests behind nginx are SKIPPED: ${why}.\n`);

/** Returns the manual's nginx configuration with the test's addresses. */
function configuration(port: number, nodePorts: readonly number[]): string {
  const guide = readFileSync(inRepository('docs/guides/deploying-a-gateway.md'), 'utf8');
  const ports = [...nodePorts];
  const text = (/^```nginx\n(.*?)^```$/ms.exec(guide)?.[1] ?? '')
    .replace(/(?<=^ *server )[^\s{]+/gm, () => `127.0.0.1:${ports.shift()}`)
    .replace(/(?<=^ *listen )[^\s;]+/gm, `127.0.0.1:${port}`);
  expect(ports).toEqual([]);
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (use) => `${use}_temp_path ${use};`,
  );
  // Started as root, nginx would give its folders to `nobody`, which some containers don't allow.
  const user = process.getuid?.() === 0 ? 'user root;' : '';
  return `${user} daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; ${temporary.join(' ')}\n${text}}`;
}

/** Starts nginx, and resolves to its port and the CA certificate. */
export async function startNginx(nodePorts: readonly number[]): Promise<{ port: number; ca: string }> {
  const dir = mkdtempSync(join(tmpdir(), 'nginx-test-'));
  const port = await freePort();
  const { cert, key, ca } = new Authority().vouchFor('shop', 'nginx');
  writeFileSync(join(dir, 'shop.example.crt'), cert);
  writeFileSync(join(dir, 'shop.example.key'), key);
  writeFileSync(join(dir, 'nginx.conf'), configuration(port, nodePorts));
  const nginx = spawn(
    join(folder ?? '', 'nginx'),
    ['-p', dir, '-c', join(dir, 'nginx.conf'), '-e', 'stderr'],
    {
      env: { LD_LIBRARY_PATH: libraries },
      stdio: ['ignore', 'ignore', 'pipe'],
    },
  );
  let log = '';
  nginx.stderr.on('data', (data: Buffer) => (log += data.toString()));
  const closed = once(nginx, 'close');
  onTestFinished(async () => {
    nginx.kill('SIGKILL');
    await closed;
    rmSync(dir, { recursive: true });
  });
  await vi.waitFor(async () => {
    expect(nginx.exitCode, log).toBeNull();
    const socket = connect(port, '127.0.0.1');
    await once(socket, 'connect');
    socket.destroy();
  }, waitOptions);
  return { port, ca };
}
