// Rehearses today's packages on the file that each release has exported from its data of the application `bank`.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rehearse } from '@actor/testkit';
import { expect, onTestFinished, test } from 'vitest';
import type { Environment } from '../data/application.ts';
import { hostBank } from '../data/host-bank.ts';
import { exportBank } from '../data/write-export.ts';
import { latestRelease, released, releasesWith, runsTonight } from '../programs.mjs';

async function expectRehearsal(readExport: (folder: string) => Uint8Array | Promise<string>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'rehearsals-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'bank.jsonl');
  writeFileSync(file, await readExport(folder));
  const environment: Environment = { version: 3, calls: [] };
  const { tried } = await rehearse({
    host: (cluster, store) => hostBank(cluster, store, environment),
    file,
    // The longest sleep takes two days.
    skipMs: 172_800_000,
  });
  expect(tried.runs).toBeGreaterThan(20);
  expect(environment.calls.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['running work', 'sleeping work', 'queued print']),
  );
}

test.each(releasesWith('export.jsonl.br').filter(runsTonight))(
  'the export of release %s is rehearsed',
  (release) => expectRehearsal(() => released(release, 'export.jsonl.br')),
);

test("today's export of the latest release's data is rehearsed", () =>
  expectRehearsal((folder) => exportBank(latestRelease(), folder)));
