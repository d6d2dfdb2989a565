import { expect, test } from 'vitest';
import { repeatedTests, withEarlierNames } from '../repeated-tests.mjs';

test('a test file counts as repeated only if it and all that it imports are unchanged', () => {
  const programs = {
    'test/a.test.ts': "import { world } from './world.ts';",
    'test/b.test.ts': "import { test } from 'vitest';",
    'test/world.ts': "import '../clock.ts';",
    'clock.ts': "import './test/world.ts';",
  };
  expect(repeatedTests(programs, { ...programs, 'test/b.test.ts': '' })).toEqual(['test/a.test.ts']);
  expect(repeatedTests(programs, { ...programs, 'clock.ts': '' })).toEqual(['test/b.test.ts']);
});

test('a test file that has only moved to a later suite counts as repeated', () => {
  const programs = { 'a.test.ts': 'a', 'b.slow.test.ts': 'b', 'c.test.ts': 'c' };
  const today = { 'a.slow.test.ts': 'a', 'b.nightly.test.ts': 'b', 'c.slow.test.ts': 'changed' };
  expect(repeatedTests(programs, withEarlierNames(today))).toEqual(['a.test.ts', 'b.slow.test.ts']);
});
