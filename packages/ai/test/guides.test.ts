import { expect, test } from 'vitest';
import { read } from '../../../tools/workspace.ts';

const withoutImports = (code = '') => code.replaceAll(/^import .*$/gm, '').replaceAll(/[\s,]/g, '');

test.each(['mcp-server', 'sub-agents'])('the code of the guide %s is the code that the tests run', (name) => {
  const [, code] = /^```ts check\n(.*?)^```$/ms.exec(read(`docs/guides/${name}.md`)) ?? [];
  expect(withoutImports(code)).toBe(withoutImports(read(`packages/ai/test/guides/${name}.ts`)));
});
