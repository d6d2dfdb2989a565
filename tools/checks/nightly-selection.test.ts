// Checks that the nightly suite leaves out only what another run covers.
import { afterEach, expect, test, vi } from 'vitest';
import { isFullSizeOn } from '../../packages/testkit/test/rotation.ts';
import { unseededTests } from '../testing/seeded-tests.ts';
import { read } from '../workspace.ts';

afterEach(() => void vi.unstubAllEnvs());

const week = ['0', '1', '2', '3', '4', '5', '6'];

function onNight<T>(night: string, body: () => T): T {
  vi.stubEnv('NIGHT', night);
  return body();
}

test('a full size runs on its weekday, and with NIGHT=all', () => {
  const nights = [...week, 'all'].filter((night) => onNight(night, () => isFullSizeOn('Monday')));
  expect(nights).toEqual(['1', 'all']);
});

test('an invalid NIGHT is named', () => {
  expect(() => onNight('7', () => isFullSizeOn('Monday'))).toThrow('but it is "7"');
});

test('only the scheduled workflow rotates, so a release waits for every size', () => {
  expect(read('.github/workflows/nightly.yml')).toMatch(/NIGHT: .* github.event_name != 'schedule' && 'all'/);
});

test('a test counts as seeded if it or one of its helpers imports a source of seeds', () => {
  const imports: Record<string, string> = {
    'packages/a/test/property.test.ts': 'fast-check',
    'packages/a/test/simulation.test.ts': './model.ts',
    'packages/a/test/model.ts': '../../testkit/test/seeds.ts',
    'packages/a/test/plain.test.ts': './cycle.ts',
    'packages/a/test/cycle.ts': './cycle.ts',
  };
  const unseeded = unseededTests(Object.keys(imports), (path) => `import { a } from '${imports[path]}';`);
  expect(unseeded).toEqual(['packages/a/test/plain.test.ts']);
});
