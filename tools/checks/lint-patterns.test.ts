// A lint rule silently stops applying when the files that its pattern names are moved.
import { expect, test } from 'vitest';
import config from '../../oxlint.config.mjs';
import { listFiles } from '../workspace.ts';

/** Expands `{a,b}`, so that each alternative has to match. */
function expand(pattern: string): string[] {
  const [group, alternatives = ''] = /\{([^{}]*)\}/.exec(pattern) ?? [];
  if (group === undefined) return [pattern];
  return alternatives.split(',').flatMap((one) => expand(pattern.replace(group, one)));
}

const regExpOfToken: Readonly<Record<string, string>> = { '**/': '(.+/)?', '**': '.+', '*': '[^/]*' };

test('every file pattern of the lint configuration matches a file', () => {
  const paths = listFiles();
  const matchesNothing = (pattern: string): boolean => {
    const source = pattern.replaceAll(/\*\*\/?|\W/g, (token) => regExpOfToken[token] ?? `\\${token}`);
    const regExp = new RegExp(`^${source}$`);
    return !paths.some((path) => regExp.test(path));
  };
  const { overrides = [] } = config;
  const patterns = overrides.flatMap(({ files, excludeFiles = [] }) => [...files, ...excludeFiles]);
  expect(patterns.flatMap(expand).filter(matchesNothing)).toEqual([]);
});
