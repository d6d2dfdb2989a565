import { expect, test } from 'vitest';
import { read } from '../../../tools/workspace.ts';

const withoutLayout = (code: string) => code.replaceAll(/[\s,]/g, '');

test("the guide's code blocks are excerpts of the example", () => {
  const blocks = [...read('docs/guides/webhooks.md').matchAll(/^```tsx?\n\/\/ (\S+)\n(.*?)^```$/gms)];
  expect(blocks).not.toEqual([]);
  for (const [, path = '', code = ''] of blocks)
    expect(withoutLayout(read(path))).toContain(withoutLayout(code));
});
