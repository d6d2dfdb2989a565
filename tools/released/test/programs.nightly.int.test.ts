// Tests that the programs written against each release, including its public tests and examples, compile against the current packages.
// `pnpm released` also runs them.
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { packages, root } from '../../workspace.ts';
import { releases, runsTonight, unpack } from '../programs.mjs';

const tsc = (...args: readonly string[]): string =>
  spawnSync(join(root, 'node_modules/.bin/tsc'), args, { cwd: root, encoding: 'utf8' }).stdout;

/**
 * The released test lines whose reminder contradicts its protocol: `ring` takes a string, and they pass no payload (TS2554) or an object
 * (TS2345). The compiler must report exactly these.
 */
const wrongPayloads: Readonly<Record<string, readonly string[]>> = {
  '7561df54': ['reminders.test.ts(422,62): error TS2554'],
  '7e99e9b5': ['reminders.test.ts(426,78): error TS2345', 'reminders.test.ts(435,62): error TS2554'],
};

const chosen = releases().filter(runsTonight);

test.each(chosen)('programs written for release %s compile against the current packages', (release) => {
  expect(tsc('-b', ...packages.map(({ path }) => path))).toBe('');
  const folder = unpack(release);
  // One thread needs half the CPU time, because each thread would check the shared types again.
  const errors = readdirSync(folder)
    .filter((file) => file.startsWith('tsconfig'))
    .flatMap((name) => tsc('-p', join(folder, name), '--singleThreaded').split('\n'))
    .filter((line) => line !== '');
  expect(errors).toEqual((wrongPayloads[release] ?? []).map((error) => expect.stringContaining(error)));
});
