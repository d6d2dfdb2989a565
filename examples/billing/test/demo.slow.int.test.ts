import { execFileSync, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { freePorts } from '../../../tools/testing/free-port.mjs';

const path = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const finder = spawnSync(process.execPath, [path('../../../tools/servers/postgres.mjs')], {
  encoding: 'utf8',
});

test.skipIf(finder.stdout.includes('"why"'))(
  'the demo bills, collects, retries and replays on PostgreSQL',
  async () => {
    const [port] = await freePorts(3);
    const args = [path('../../../tools/with-postgres.mjs'), path('../dist/demo/main.js')];
    const env = { ...process.env, DATABASE_URL: '', PORT: `${port}` };
    const output = execFileSync(process.execPath, args, { encoding: 'utf8', env, timeout: 170_000 });
    const lastThree = ['10 invoice.paid cy', '11 invoice.refunded ada', '12 subscription.cancelled ada'];
    expect(
      [...output.matchAll(/^ +(\d+ \S+ )\w+-(\w+)$/gm)].map(([, event, name]) => `${event}${name}`),
    ).toEqual([
      '1 subscription.created ada',
      '2 invoice.created ada',
      '3 invoice.paid ada',
      '4 subscription.created bob',
      '5 invoice.created bob',
      '6 invoice.paid bob',
      '7 subscription.created cy',
      '8 invoice.created cy',
      '9 invoice.declined cy',
      ...lastThree,
      ...lastThree,
    ]);
    expect(output).toMatch(/"attempt":1.*status 503.*"waiting":\[12\]/);
  },
  180_000,
);
