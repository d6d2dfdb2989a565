// Tests the garbage collector's settings in a process of its own, because they can't be undone.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const program = `
import { avoidFullCollectionsForBuffers } from ${JSON.stringify(new URL('../dist/garbage-collection.js', import.meta.url).href)};
avoidFullCollectionsForBuffers();
globalThis.otherData = Array.from({ length: 150 }, () => new Array(125_000).fill(0.5));
// Objects that survive a scavenge make the young generation grow to its limit, as it does on a busy node.
for (let count = 0, recent = []; count < 5_000_000; count += 1) recent[count % 200_000] = { count };
console.log('start');
for (let count = 0; count < 5_000; count += 1) {
  // A write allocates objects too, whose scavenges free the buffers.
  globalThis.garbage = [new Uint8Array(200_000), new Array(8_000).fill(count)];
  if (count % 10 === 0) await new Promise(setImmediate);
}`;

test('short-lived buffers of 1 GB in all cause almost no full collection', async () => {
  const options = ['--trace-gc', '--input-type=module', '--eval', program];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, options);
  const afterStart = stdout.slice(stdout.indexOf('start\n'));
  expect(stderr).toBe('');
  expect(afterStart.match(/Mark-Compact/g)?.length ?? 0).toBeLessThan(5);
});
