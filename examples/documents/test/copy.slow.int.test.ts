// Tests what a user does with a copy of the example: delete `main.ts`, and start one node by itself.
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import { listFiles, read, root } from '../../../tools/workspace.ts';

test('only the launcher of the demo imports another example', () => {
  const sources = listFiles().filter((path) => path.startsWith('examples/documents/src/'));
  expect(sources.filter((path) => read(path).includes("'example-"))).toEqual([
    'examples/documents/src/main.ts',
  ]);
});

test(
  'a node runs without the demo, serves the page, and tells guests apart',
  { timeout: 90_000 },
  async () => {
    const [PORT, ADMIN_PORT] = (await freePorts(2)).map(String);
    const cwd = mkdtempSync(join(tmpdir(), 'documents-test-'));
    const node = spawn(process.execPath, [join(root, 'examples/documents/dist/server/node.js')], {
      cwd,
      env: { NODE_ENV: 'development', PORT, ADMIN_PORT },
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    const exited = once(node, 'exit');
    onTestFinished(async () => {
      node.kill('SIGKILL');
      await exited;
      rmSync(cwd, { recursive: true });
    });
    const call = (method: string, path: string, token = '') =>
      fetch(`http://127.0.0.1:${PORT}${path}`, { method, headers: { authorization: `Bearer ${token}` } });
    const [ada, bob] = [randomUUID(), randomUUID()];
    const create = async () =>
      expect((await call('PUT', '/api/documents/a?title=Notes', ada)).status).toBe(200);
    await vi.waitFor(create, { timeout: 60_000, interval: 200 });

    expect(await (await call('GET', '/page.js')).text()).toContain('ql-editor');
    const reads = await Promise.all(
      [ada, bob, 'short'].map((token) => call('GET', '/api/documents/a', token)),
    );
    expect(reads.map(({ status }) => status)).toEqual([200, 422, 401]);
    // The page hides its cluster panel after this status.
    expect((await call('GET', '/demo')).status).toBe(404);
  },
);
