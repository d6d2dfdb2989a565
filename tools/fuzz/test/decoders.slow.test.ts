// Runs a short fuzzing session for each decoder.
import { RandomStream } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import { mutate } from '../src/mutation.ts';
import { findFailure } from '../src/target.ts';
import { targets } from '../src/targets.ts';

const inputs = 200;

describe.each(Object.entries(targets))('the "%s" decoder', (name, target) => {
  test('a mutated input is either decoded or rejected with an ActorError', async () => {
    const random = new RandomStream(name);
    for (let count = 0; count < inputs; count += 1) {
      const seed = target.seeds[count % target.seeds.length] ?? new Uint8Array(1);
      const input = mutate(seed, target.seeds, random);
      expect(await findFailure(target, input), Buffer.from(input).toString('hex')).toBeUndefined();
    }
  });
});
