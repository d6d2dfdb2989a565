// A short `pnpm bench tickets`. Its rates depend on the machine, so only the books are checked.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const main = fileURLToPath(new URL('../dist/tickets/main.js', import.meta.url));
const timeout = 600_000;

test("the shop's books balance after a rush", { timeout }, () => {
  const command = [main, 'raft', '--shows', '1', '--seconds', '6'];
  const { stdout } = spawnSync(process.execPath, command, { encoding: 'utf8', timeout });
  expect(stdout).toContain('onset ÷ capacity');
  expect(stdout).toMatch(/^\| raft, 1 show .* balanced /m);
});
