// Replays the seed inputs of each decoder, and every failing input that `pnpm fuzz` has found.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { findFailure } from '../src/target.ts';
import { targets } from '../src/targets.ts';

describe.each(Object.entries(targets))('the "%s" decoder', (name, target) => {
  test('the decoder accepts its seed inputs', async () => {
    for (const seed of target.seeds) await target.read(new Uint8Array(target.seal?.(seed) ?? seed));
  });

  const cases = new URL(`../cases/${name}/`, import.meta.url);
  for (const file of existsSync(cases) ? readdirSync(cases) : [])
    test(`the saved regression input ${file} does not cause a failure`, async () => {
      expect(await findFailure(target, readFileSync(new URL(file, cases)))).toBeUndefined();
    });
});
