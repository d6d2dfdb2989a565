// The `test` script of a generated project, which names this file by its path, so it must not move. It runs every test
// file in `src`. Neither Node 20 nor the Windows shell expands a pattern such as `*.test.ts`.

import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';

const names = readdirSync('src', { recursive: true, encoding: 'utf8' });
const files = names.filter((name) => name.endsWith('.test.ts')).map((name) => `src/${name}`);
const args = ['--import', 'tsx', '--test', ...process.argv.slice(2), ...files];
process.exitCode = spawnSync(process.execPath, args, { stdio: 'inherit' }).status ?? 1;
