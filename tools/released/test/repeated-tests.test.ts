import { expect, test } from 'vitest';
import { repeatedTests } from '../repeated-tests.mjs';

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
