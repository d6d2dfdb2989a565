import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parseSettingChanges } from '../src/cli/setting-arguments.ts';

test('a value from a file loses the whitespace around it', () => {
  const folder = mkdtempSync(join(tmpdir(), 'setting-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'secret.txt');
  writeFileSync(file, '\uFEFF two words \t\r\n\n');
  expect(parseSettingChanges([`transport.secret=@${file}`])).toEqual({ transport: { secret: 'two words' } });
});
