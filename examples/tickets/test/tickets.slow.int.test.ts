import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

test('repeated requests take effect once, and another user sees the sale', () => {
  const main = fileURLToPath(new URL('../dist/demo.js', import.meta.url));
  const lines = execFileSync(process.execPath, [main], { encoding: 'utf8', timeout: 55_000 }).split('\n');
  expect(lines.filter((line) => line.startsWith('ada'))).toEqual([
    'ada has hold 1, and a retry returns hold 1',
    'ada buys: too little money',
    'ada tops up with a double click: 5000, 5000',
    'ada buys with a double click: sold, sold',
    'ada has 1000 cents left',
  ]);
  expect(lines).toContain('bob sees: free free sold sold free free free free');
});
