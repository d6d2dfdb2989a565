// The browser of the tests: found or fetched by tools/chromium.mjs, and talking to nobody but this machine.

import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { type Browser, chromium } from 'playwright-core';

const finder = fileURLToPath(new URL('../../../tools/chromium.mjs', import.meta.url));
const found = JSON.parse(spawnSync(process.execPath, [finder], { encoding: 'utf8' }).stdout) as {
  readonly path?: string;
  readonly why?: string;
};

/** Where there is no Chromium its tests are skipped, by name; REQUIRE_CHROMIUM makes that a failure. */
export const hasChromium: boolean = found.path !== undefined;
if (!hasChromium && process.env['REQUIRE_CHROMIUM']) throw new Error(`There is no Chromium: ${found.why}.`);
if (!hasChromium) console.warn(`\n  !! The tests in a browser are SKIPPED: ${found.why}.\n`);

export function launch(): Promise<Browser> {
  return chromium.launch({
    executablePath: found.path ?? '',
    args: [
      ...['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-sync'],
      ...['--disable-background-networking', '--disable-component-update'],
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
    ],
  });
}
