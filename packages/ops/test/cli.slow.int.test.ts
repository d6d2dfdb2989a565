import { execFile } from 'node:child_process';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { ClusterManager } from '@actor/cluster';
import { actor, protocol, silentLogger, tell } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { run } from '../src/cli/run.ts';
import type { Screen, Shell } from '../src/cli/shell.ts';
import { admin } from '../src/index.ts';

const token = 'a token of sixteen bytes or more';
let cluster: ClusterManager;
let url: string;
beforeAll(async () => {
  const transport = memory({ fabric: memoryFabric() });
  cluster = new ClusterManager({ clusterName: 'shop', nodeName: 'a', logger: silentLogger, transport });
  const endpoint = admin({ port: 0, token });
  await cluster.open(endpoint);
  await cluster.start();
  url = endpoint.url ?? '';
});
afterAll(() => cluster.stop());

/** A fake terminal or pipe that records the output. */
class FakeShell implements Shell {
  readonly env: Shell['env'] = { ACTOR_OPS_URL: url, ACTOR_OPS_TOKEN: token };
  readonly screen: Screen | undefined;
  readonly abortController = new AbortController();
  readonly signal: AbortSignal = this.abortController.signal;
  output = '';
  stderr = '';
  #onPrint: () => void = () => {};

  constructor(screen?: Screen) {
    this.screen = screen;
  }

  print(text: string): void {
    this.output += text;
    this.#onPrint();
  }

  printError(text: string): void {
    this.stderr += text;
  }

  async waitForOutput(text: string): Promise<void> {
    while (!this.output.includes(text)) await new Promise<void>((resolve) => (this.#onPrint = resolve));
  }
}

describe('the command line', () => {
  test('status prints the cluster as text, or as JSON with --json', async () => {
    // The exit code is not checked, because a busy machine may block the event loop, which is a finding.
    const textShell = new FakeShell();
    await run(['status'], textShell);
    expect(textShell.output).toMatch(
      /^shop, reported by a at [\d:]+\n\n[^]*\nMembers: 1 of 1 node responding/,
    );
    const program = new FakeShell();
    await run(['status', '--json'], program);
    expect(JSON.parse(program.output)).toMatchObject({ by: 'a', nodes: [{ nodeId: 'a' }], missing: [] });
  });

  test('status detects failing messages by comparing two snapshots', async () => {
    const Failing = protocol('failing', { go: tell<void>() });
    const failing = actor(Failing, {
      on: {
        go: () => {
          throw new Error('no');
        },
      },
    });
    const ref = cluster.registerActor(failing, { name: 'failing' });
    const sending = setInterval(() => ref.tell.go(), 20);
    const shell = new FakeShell();
    try {
      expect(await run(['status'], shell)).toBe(1);
      expect(shell.output).toMatch(/100 % of the messages to failing are failing/);
    } finally {
      clearInterval(sending);
    }
  });

  test('a failed request prints one line with the cause and the fix, and exits with code 3', async () => {
    const other = createServer((_, response) => response.end('<html>'));
    await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
    const otherUrl = `http://127.0.0.1:${(other.address() as AddressInfo).port}`;
    const stderr = async (...args: readonly string[]): Promise<string> => {
      const shell = new FakeShell();
      expect(await run(args, shell)).toBe(3);
      expect(shell.output).toBe('');
      return shell.stderr;
    };
    expect(await stderr('status', '--url', otherUrl)).toBe(
      `${otherUrl} is not an @actor/ops admin endpoint.\n`,
    );
    await new Promise((resolve) => other.close(resolve));
    expect(await stderr('watch', '--url', otherUrl)).toMatch(
      /refused the connection\. Check that the node is running.*\n$/,
    );
    expect(await stderr('top', '--token', 'another')).toMatch(/rejected the token.*\n$/);
    expect(await stderr('leave', 'b')).toMatch(/rejected the request: This is node a, not b\. .*--url\.\n$/);
  });

  test('the top command prints plain text to a pipe, and runs full-screen in a terminal until q is pressed', async () => {
    const pipe = new FakeShell();
    const piped = run(['top', '--interval-ms', '500'], pipe);
    await pipe.waitForOutput('Members: 1 of 1 node responding');
    pipe.abortController.abort();
    expect(await piped).toBe(0);
    expect(pipe.output).not.toContain('\u001B');

    let press: (key: string) => void = () => {};
    const open = new Set<string>();
    const listen = (what: string): (() => void) => {
      open.add(what);
      return () => open.delete(what);
    };
    const screen = new FakeShell({
      columns: 80,
      rows: 24,
      hasColours: false,
      onKey: (listener) => {
        press = listener;
        return listen('keys');
      },
      onResize: () => listen('size'),
    });
    const shown = run(['top'], screen);
    await screen.waitForOutput('Members: 1 of 1 node responding');
    expect([...open]).toEqual(['size', 'keys']);
    press('q');
    expect(await shown).toBe(0);
    expect([...open]).toEqual([]);
    expect(screen.output.startsWith('\u001B[?1049h\u001B[?25l\u001B[H')).toBe(true);
    expect(screen.output.endsWith('\u001B[?25h\u001B[?1049l')).toBe(true);
  });

  test('the built executable exits with the codes that --help documents', async () => {
    const program = fileURLToPath(new URL('../dist/cli/main.js', import.meta.url));
    const execCli = (...args: readonly string[]) =>
      promisify(execFile)(process.execPath, [program, ...args], { env: { ACTOR_OPS_URL: url } });
    expect((await execCli('--help')).stdout).toMatch(/^Usage: npx @actor\/ops .*status.*Exit codes/s);
    await expect(execCli('nothing')).rejects.toMatchObject({ code: 2, stdout: '' });
    await expect(execCli('status')).rejects.toMatchObject({
      code: 3,
      stderr: expect.stringMatching(/token/),
    });
  });

  test('leave makes the named node leave the cluster', async () => {
    const shell = new FakeShell();
    expect(await run(['leave', 'a', '--drain-ms', '0'], shell)).toBe(0);
    expect(shell.output).toMatch(/^a has left the cluster\. /);
    expect(cluster.status()).toBe('leaving');
  });
});
