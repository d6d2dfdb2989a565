// Checks that the nightly suite leaves out only what another run covers.
import { afterEach, expect, test, vi } from 'vitest';
import { isFullSizeOn, tonightsShare } from '../../packages/testkit/test/rotation.mjs';
import { latestRelease, releases, runsTonight } from '../released/programs.mjs';
import { testSources, unseededTests } from '../testing/seeded-tests.ts';
import { read } from '../workspace.ts';

afterEach(() => void vi.unstubAllEnvs());

const week = ['0', '1', '2', '3', '4', '5', '6'];

function onNight<T>(night: string, body: () => T): T {
  vi.stubEnv('NIGHT', night);
  return body();
}

test('each night runs a seventh of a list, but at least one item, and a week runs what NIGHT=all does', () => {
  for (let count = 1; count <= 300; count += 1) {
    const all = Array.from({ length: count }, (_, index) => index);
    const nights = week.map((night) => onNight(night, () => tonightsShare(all)));
    for (const { length } of nights)
      expect([Math.max(1, Math.floor(count / 7)), Math.ceil(count / 7)]).toContain(length);
    expect([...new Set(nights.flat())]).toEqual(all);
    expect(onNight('all', () => tonightsShare(all))).toEqual(all);
  }
});

test('a full size runs on its weekday, and with NIGHT=all', () => {
  const nights = [...week, 'all'].filter((night) => onNight(night, () => isFullSizeOn('Monday')));
  expect(nights).toEqual(['1', 'all']);
});

test('the latest release runs each night, and a week runs every release', () => {
  const nights = week.map((night) => onNight(night, () => releases().filter(runsTonight)));
  for (const chosen of nights) expect(chosen).toContain(latestRelease());
  expect(new Set(nights.flat())).toEqual(new Set(releases()));
  expect(onNight('all', () => releases().filter(runsTonight))).toEqual(releases());
});

test('no test reads NIGHT itself, so everything rotates through tonightsShare', () => {
  const users = Object.entries(testSources())
    .filter(([path, source]) => !path.startsWith('tools/checks/') && /\bNIGHT\b|\btonight\(/.test(source))
    .map(([path]) => path);
  expect(users).toEqual(['packages/testkit/test/rotation.mjs', 'tools/testing/nightly.mjs']);
});

test('an invalid NIGHT is named', () => {
  expect(() => onNight('7', () => isFullSizeOn('Monday'))).toThrow('but it is "7"');
});

test('only the scheduled workflow rotates, so a release waits for NIGHT=all', () => {
  expect(read('.github/workflows/nightly.yml')).toMatch(/NIGHT: .* github.event_name != 'schedule' && 'all'/);
  expect(read('.github/workflows/release.yml')).not.toContain('schedule');
});

test('a test counts as seeded if it or one of its helpers imports a source of seeds', () => {
  const imports = Object.entries({
    'packages/a/test/property.test.ts': 'fast-check',
    'packages/a/test/simulation.test.ts': './model.ts',
    'packages/a/test/model.ts': '../../testkit/test/seeds.ts',
    'packages/a/test/plain.test.ts': './cycle.ts',
    'packages/a/test/cycle.ts': './cycle.ts',
  });
  const sources = Object.fromEntries(imports.map(([path, name]) => [path, `import { a } from '${name}';`]));
  expect(unseededTests(sources)).toEqual(['packages/a/test/plain.test.ts']);
});
