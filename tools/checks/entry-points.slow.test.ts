// Checks that each name has one entry point, and that each error about an upgrade names a step that exists.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { upgradeSteps } from '../../packages/core/src/options/upgrade-steps.ts';
import { packages } from '../workspace.ts';

const root = new URL('../../', import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, root), 'utf8');

test('no value is exported by two entry points, except the errors that a browser client needs', async () => {
  const entryPoints = new Map<unknown, Map<string, string[]>>();
  for (const { short, path } of packages) {
    const exports: Record<string, Record<string, string>> = JSON.parse(read(`${path}/package.json`)).exports;
    for (const [key, { '@actor/source': source }] of Object.entries(exports)) {
      if (source === undefined) continue;
      for (const [name, value] of Object.entries(await import(new URL(`${path}/${source}`, root).pathname))) {
        const byName = entryPoints.get(value) ?? new Map<string, string[]>();
        entryPoints.set(value, byName.set(name, [...(byName.get(name) ?? []), short + key.slice(1)]));
      }
    }
  }
  const repeated = [...entryPoints.values()].flatMap((byName) =>
    [...byName].filter(([, all]) => all.length > 1),
  );
  const places = ['client', 'client/fetch', 'core'];
  expect(Object.fromEntries(repeated)).toEqual({ ActorError: places, isActorError: places });
});

test.each(Object.values(upgradeSteps))('UPGRADING.md has the step "%s"', (step) => {
  expect(read('UPGRADING.md')).toContain(`\n### ${step}\n`);
});
