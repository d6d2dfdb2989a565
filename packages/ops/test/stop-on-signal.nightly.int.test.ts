// Sends signals to real processes, as Kubernetes, systemd and a terminal do.

import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { type AddressInfo, createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { silentLogger } from '@actor/core';
import { ClusterManager } from '@actor/cluster';
import { memory, memoryFabric } from '@actor/transport-memory';
import { afterEach, describe, expect, test } from 'vitest';
import { Program } from '../../../tools/program.ts';
import { stopOnSignal } from '../src/index.ts';

const file = fileURLToPath(new URL('stopping-node.mjs', import.meta.url));
const programs: Program[] = [];
afterEach(async () => {
  for (const program of programs.splice(0)) await program.end('SIGKILL');
});

async function startProgram(options: object): Promise<{ program: Program; url: string }> {
  const program = new Program(file, JSON.stringify(options));
  programs.push(program);
  await program.says('.\n');
  return { program, url: `http://127.0.0.1:${/port (\d+)/.exec(program.output)?.[1]}` };
}

function httpGet(url: string, agent: Agent): Promise<{ body: string; connection: string | undefined }> {
  return new Promise((resolve, reject) => {
    get(url, { agent }, (response) => {
      let body = '';
      response.on('data', (chunk: Buffer) => (body += chunk.toString()));
      response.on('end', () => resolve({ body, connection: response.headers.connection }));
    }).on('error', reject);
  });
}

describe('stopOnSignal()', () => {
  test.each(['SIGTERM', 'SIGINT'] as const)(
    'on %s the node stops, afterStop runs, and the process exits with code 0',
    async (signal) => {
      const { program } = await startProgram({ drainMs: 10 });
      expect(await program.end(signal)).toBe(0);
      expect(program.output).toMatch(/node leaving\nnode stopped\n[^]*after the node\n$/);
    },
  );

  test('a draining node keeps serving, and responds with "Connection: close"', async () => {
    const { program, url } = await startProgram({ drainMs: 600_000 });
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    expect(await httpGet(`${url}/now`, agent)).toEqual({ body: 'true', connection: 'keep-alive' });
    program.process.kill('SIGTERM');
    let last = await httpGet(`${url}/now`, agent);
    while (last.body === 'true') last = await httpGet(`${url}/now`, agent);
    expect(last).toEqual({ body: 'false', connection: 'close' });
  });

  test('a request in flight at shutdown still gets its response', async () => {
    const { program, url } = await startProgram({ drainMs: 0 });
    const answer = httpGet(`${url}/held`, new Agent({ keepAlive: true }));
    await program.says('request /held');
    const ended = program.end();
    expect(await answer).toMatchObject({ body: 'false' });
    expect(await ended).toBe(0);
    expect(program.output).toContain('node stopped');
  });

  test('the process exits even if the application left resources open, and a warning lists them', async () => {
    const { program } = await startProgram({ drainMs: 0, holds: true });
    expect(await program.end()).toBe(0);
    const [, open = ''] =
      /left open: (.*)\. Pass HTTP servers to stopOnSignal\(\) in `servers`/.exec(program.output) ?? [];
    expect(
      open
        .replaceAll(/port \d+/g, 'port N')
        .split(', ')
        .toSorted(),
    ).toEqual([
      '1 HTTP server on port N',
      '1 interval of 1000 ms (poll)',
      "1 timer of 600000 ms (() => console.log('late'))",
      '2 HTTP connections',
      '2 connections to 127.0.0.1 port N',
    ]);
  });

  test('the process exits with code 0 if the application has already stopped its node', async () => {
    const { program } = await startProgram({ drainMs: 0, stopsItself: true });
    expect(await program.end()).toBe(0);
  });

  test('two simultaneous signals count as one, and a later signal exits immediately', async () => {
    const { program } = await startProgram({ drainMs: 60_000, hangs: true });
    // A suspended process receives both signals at once when it continues.
    for (const signal of ['SIGSTOP', 'SIGTERM', 'SIGINT', 'SIGCONT'] as const) program.process.kill(signal);
    // The process must still be running after the window for duplicate signals has passed.
    await program.says('a second after SIGINT');
    expect(program.process.exitCode).toBeNull();
    expect(await program.end('SIGINT')).toBe(130);
  });

  test('a signal during startup stops the node without making start() reject', async () => {
    // This server drops every connection, so the node keeps trying to join.
    const other = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    await once(other, 'listening');
    const { port } = other.address() as AddressInfo;
    const program = new Program(file, JSON.stringify({ drainMs: 0, joinAddresses: [`127.0.0.1:${port}`] }));
    programs.push(program);
    try {
      await program.says('node joining');
      expect(await program.end()).toBe(0);
      expect(program.output).toBe('node joining\nnode leaving\nnode stopped\nafter the node\n');
    } finally {
      other.close();
    }
  });

  test('stopOnSignal() throws for an invalid duration, and its return value removes the handlers', () => {
    const transport = memory({ fabric: memoryFabric() });
    const cluster = new ClusterManager({ clusterName: 'a', nodeName: 'a', transport, logger: silentLogger });
    for (const options of [{ drainMs: -1 }, { deadlineMs: Number.NaN }])
      expect(() => stopOnSignal(cluster, options)).toThrow(
        expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }),
      );
    const before = process.listenerCount('SIGTERM');
    stopOnSignal(cluster)();
    expect(process.listenerCount('SIGTERM')).toBe(before);
  });
});
