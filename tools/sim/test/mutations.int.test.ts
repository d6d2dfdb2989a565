// Reports a mutation that no longer fits the code at once, instead of in the nightly run.
import { expect, test } from 'vitest';
import { read } from '../../workspace.ts';
import { mutations } from './mutations.ts';

test('the text that each mutation replaces occurs exactly once in its built file', () => {
  const stale = mutations.filter(({ file, text }) => read(`packages/${file}`).split(text).length !== 2);
  expect(stale.map(({ file, text }) => `${file}: ${text}`)).toEqual([]);
});
