// A short `pnpm bench documents`. Its figures depend on the machine, but it fails if content is lost.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const main = fileURLToPath(new URL('../dist/documents/main.js', import.meta.url));
const timeout = 600_000;

test('on three nodes, a document of 20 MB opens and an image reaches 50 editors', { timeout }, () => {
  const peers = process.env['BENCH'] === 'all' ? ['hocuspocus'] : [];
  const command = [main, 'three-nodes', ...peers, '--quick'];
  const { stdout, status } = spawnSync(process.execPath, command, { encoding: 'utf8', timeout });
  expect(stdout).toMatch(/^\| An image of 3 MB reaches 50 editors, ms +\| +\d+ \|/m);
  expect(status).toBe(0);
});
