import { describe, expect, test, vi } from 'vitest';
import { optionRules as rules, OptionTable } from '../src/plugin/index.ts';
import { suggestName } from '../src/options/unknown-names.ts';

interface Options {
  readonly dir: string;
  readonly filesMax?: number | undefined;
  readonly token?: string | undefined;
}

const rows = {
  dir: { rule: rules.text(), required: true },
  filesMax: { rule: rules.whole(1), default: 100 },
  token: { rule: rules.text(4), secret: true },
} as const;
const table = new OptionTable<Options, 'token'>(rows);
const pathsOf = (options: unknown, of = table): readonly string[] =>
  of.issues(options).map(({ path }) => path);

describe('OptionTable', () => {
  test('an option table applies defaults to omitted and undefined options', () => {
    expect(table.read({ dir: 'a', filesMax: undefined })).toEqual({ dir: 'a', filesMax: 100 });
    expect(pathsOf({ dir: 'a', colour: undefined })).toEqual([]);
  });

  test('an option table reports all issues in one error', () => {
    expect(() => table.read({ filesMax: '5', maxFiles: 1, token: 'swordfish' } as never)).toThrow(
      'dir is missing (it must be a non-empty string); filesMax must be a whole number of at least ' +
        '1, not "5"; maxFiles is not an option (did you mean filesMax?); token must be a string of 1 ' +
        'to 4 characters, not a string.',
    );
  });

  test.each([[null], [5], ['dir'], [[]], [() => {}]])(
    'an option table rejects %j as the options object',
    (options) => {
      expect(pathsOf(options)).toEqual(['options']);
    },
  );

  test('an option table treats null as omitted only with takesNull', () => {
    const lenient = new OptionTable<Options, 'token'>(rows, { takesNull: true });
    expect(lenient.read({ dir: 'a', filesMax: null as never }).filesMax).toBe(100);
    expect(pathsOf({ dir: 'a', filesMax: null })).toEqual(['filesMax']);
  });

  test("an option table validates a class instance's getters and ignores its unrelated fields", () => {
    class Settings {
      dir = 'a';
      dirs = [];
      filesmax = 1;
      get filesMax(): number {
        return 0;
      }
    }
    expect(pathsOf(new Settings())).toEqual(['filesmax', 'filesMax']);
  });

  test('an option table ignores the extra exports of a module, but checks the keys of an object without a prototype', () => {
    const bare = Object.assign(Object.create(null), { dir: 'a', tokn: 1 });
    expect(pathsOf(bare)).toEqual(['tokn']);
    expect(pathsOf(Object.assign(bare, { [Symbol.toStringTag]: 'Module' }))).toEqual([]);
  });

  test('an option table drops unknown keys of parsed JSON, even those that every object inherits', () => {
    using emitWarning = vi.spyOn(process, 'emitWarning').mockReturnValue();
    expect(table.read(JSON.parse('{ "dir": "a", "__proto__": 1, "constructor": 1 }'))).toEqual({
      dir: 'a',
      filesMax: 100,
    });
    expect(emitWarning.mock.calls[0]?.[0]).toContain('__proto__, constructor');
  });

  test.each([undefined, 'any'] as const)(
    'a misspelled name is accepted only while the real option has the same value (others: %s)',
    (others) => {
      using _ = vi.spyOn(process, 'emitWarning').mockReturnValue();
      const lenient = new OptionTable<Options, 'token'>(rows, { others });
      expect(pathsOf({ dir: 'a', maxFiles: 5, filesMax: 5 }, lenient)).toEqual([]);
      expect(pathsOf({ dir: 'a', maxFiles: 5 }, lenient)).toEqual(['maxFiles']);
    },
  );

  test('an option table checks for conflicts between options only after each option is valid', () => {
    const strict = new OptionTable<Options, 'token'>(rows, {
      together: ({ filesMax, token }) => ({ token: filesMax > 10 && token === undefined && 'is needed' }),
    });
    expect(pathsOf({ dir: 'a' }, strict)).toEqual(['token']);
    expect(pathsOf({ dir: '' }, strict)).toEqual(['dir']);
  });

  test('an option table does not compile unless its rows match the options type', () => {
    const { dir, filesMax, token } = rows;
    // @ts-expect-error
    new OptionTable<Options, 'token'>({ dir, filesMax });
    // @ts-expect-error
    new OptionTable<Options, 'token'>({ dir, filesMax, token, more: token });
    // @ts-expect-error
    new OptionTable<Options, 'token'>({ dir, filesMax: { ...filesMax, default: '5' }, token });
    // @ts-expect-error
    new OptionTable<Options, 'token'>({ dir: token, filesMax, token });
    // @ts-expect-error
    new OptionTable<Options>({ dir, filesMax, token });
  });
});

test.each([
  ['timeoutMS', 'timeoutMs'],
  ['timeout', 'timeoutMs'],
  ['timeout_seconds', 'timeoutMs'],
  ['maxRetries', 'retriesMax'],
  ['sise', 'size'],
  ['szie', 'size'],
  ['KEY', 'key'],
  ['keys', undefined],
  ['maxRetry', 'retriesMax'],
  ['time', undefined],
  ['', undefined],
])('the suggestion for the misspelled option "%s" is %s', (name, option) => {
  expect(suggestName(name, ['timeoutMs', 'retriesMax', 'size', 'key'])).toBe(option);
});
