import { RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { mutate } from '../src/mutation.ts';

test("mutate() doesn't change a seed that is a Buffer", () => {
  const seed = Buffer.from('a seed');
  const random = new RandomStream(1);
  for (let count = 0; count < 100; count += 1) mutate(seed, [seed], random);
  expect(seed.toString()).toBe('a seed');
});
