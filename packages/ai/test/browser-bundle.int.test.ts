import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';
import { expect, test } from 'vitest';

test('the browser entry imports only the client', async () => {
  const input = fileURLToPath(new URL('../src/client/index.ts', import.meta.url));
  const { output } = await build({ input, write: false, external: /^[@a-z]/ });
  expect(output[0].imports).toEqual(['@actor/client/live']);
});
