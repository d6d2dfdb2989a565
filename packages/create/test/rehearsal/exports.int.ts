// Writes export files: of a simulated cluster, or from given records.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterManager } from '@actor/cluster';
import { isActorError } from '@actor/core';
import { type RehearsalReport, type TestCluster, testCluster, type TestClusterOptions } from '@actor/testkit';
import { onTestFinished } from 'vitest';

export const createdAt = '2031-05-01T00:00:00.000Z';

export function createPath(): string {
  const folder = mkdtempSync(join(tmpdir(), 'rehearsal-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return join(folder, 'shop.jsonl');
}

export function writeExport(records: readonly object[], header: object = {}, end: object = {}): string {
  const all = [
    {
      record: 'header',
      format: 'actor-export',
      version: 1,
      exportId: 'e',
      createdAt,
      consistent: true,
      ...header,
    },
    ...records,
    { record: 'end', records: records.length, ...end },
  ];
  const file = createPath();
  writeFileSync(file, all.map((record) => `${JSON.stringify(record)}\n`).join(''));
  return file;
}

/** Returns a copy of an export that has further records. */
export function withRecords(file: string, more: readonly object[]): string {
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
  const [header, ...records] = lines.slice(0, -1).map((line) => JSON.parse(line) as object);
  return writeExport([...records, ...more], header);
}

export async function exportAfter<H>(
  app: TestClusterOptions<H>['host'],
  fill: (test: TestCluster<H>) => unknown,
): Promise<string> {
  const records: object[] = [];
  let node!: ClusterManager;
  let nowMs = 0;
  let outlines: unknown;
  const host: typeof app = (cluster, store) => app((node = cluster), store);
  await testCluster({ host, standalone: true, expectedErrors: [/^/] }, async (test) => {
    await fill(test);
    await test.sleep(10_000);
    let cursor: string | undefined;
    do {
      const page = await node.exportPage({ cursor });
      for (const line of page.lines) records.push(JSON.parse(line));
      ({ cursor, outlines } = page);
    } while (cursor !== undefined);
    nowMs = test.now();
  });
  return writeExport(records, { createdAt: new Date(nowMs), outlines });
}

/** Resolves with the report of a rehearsal that must fail. */
export const failureOf = (rehearsal: Promise<unknown>): Promise<RehearsalReport> =>
  rehearsal.then(
    (report) => Promise.reject(new Error(`The rehearsal passed: ${JSON.stringify(report)}`)),
    (error) =>
      isActorError(error, 'ACTOR_ASSERTION')
        ? (error.details['report'] as RehearsalReport)
        : Promise.reject(error),
  );
