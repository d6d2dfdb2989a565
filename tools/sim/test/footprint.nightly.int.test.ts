// Fixes the memory of a loaded entity. A full garbage collection takes time for each object, and can cost a node its lease.

import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const program = fileURLToPath(new URL('../dist/footprint.js', import.meta.url));

test('a loaded entity with a key stays within its budget of objects and bytes', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [program]);
  const { objects, bytes } = JSON.parse(stdout) as { objects: number; bytes: number };
  expect(objects).toBeGreaterThan(0);
  expect(objects).toBeLessThanOrEqual(65);
  expect(bytes).toBeLessThanOrEqual(4_500);
}, 300_000);
