import { expect, test } from 'vitest';
import { loadScript } from '../src/page/script.ts';

test("the console's script has nothing that would break an inline script element", async () => {
  expect(await loadScript()).not.toMatch(/<\/script|<!--/i);
});
