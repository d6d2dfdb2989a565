// Runs today's nodes on a copy of the data of the application `archive`, or on an import of its export file.

import type { ClusterManager } from '@actor/cluster';
import { afterAll, beforeAll, expect } from 'vitest';
import { importRecords } from '../../../packages/ops/src/cli/transfer/import-run.ts';
import type { ImportChoices } from '../../../packages/ops/src/cli/transfer/import-run.ts';
import type { Call } from '../data/application.ts';
import { deployArchive, type ObservedArchive } from '../data/archive/app.ts';
import type { Fixture } from '../data/fixture.ts';
import type { Backend } from '../data/nodes.ts';
import { eventually, restore } from './data-copy.ts';

export type ArchiveCopy = ReturnType<typeof openArchive>;
type Deployment = ReturnType<typeof deployArchive>;

export const importFile = (cluster: ClusterManager, file: string, choices: Partial<ImportChoices> = {}) =>
  importRecords({
    replace: false,
    allowsInconsistent: false,
    isDryRun: false,
    messages: undefined,
    ...choices,
    attemptId: crypto.randomUUID(),
    open: () => ReadableStream.from([Buffer.from(file)]),
    sendBatch: (request) => cluster.importBatch(request),
    onProgress() {},
  });

/**
 * Opens the copy for the enclosing suite, at the time when its first reminder is due.
 * @param exportFile - If it is given, the nodes start on an empty store into which it has been imported.
 * @param beforeStart - Runs on the restored data before the nodes start.
 */
export function openArchive(
  fixture: Fixture<ObservedArchive>,
  backend: Backend,
  exportFile?: string,
  beforeStart?: (location: string) => Promise<void>,
) {
  const { observed } = fixture;
  const calls: Call[] = [];
  let deployment: Deployment;
  let node: Awaited<ReturnType<Deployment['startAll']>>;

  async function deploy(location: string, afterMs: number, maintenance: boolean): Promise<void> {
    const environment = { version: 2, perform: (call: Call) => void calls.push(call) };
    const options = { backend, location, startMs: observed.copiedMs + afterMs, maintenance };
    deployment = deployArchive(options, observed, environment);
    node = await deployment.startAll();
  }

  beforeAll(async () => {
    const location = await restore(exportFile === undefined ? fixture : {}, true);
    await beforeStart?.(location);
    const startedMs = Date.now();
    if (exportFile !== undefined) {
      await deploy(location, 15_000, true);
      await eventually(() => importFile(node.cluster, exportFile, { messages: 'send', isDryRun: true }));
      await importFile(node.cluster, exportFile, { messages: 'send' });
      await deployment.stop();
    }
    await deploy(location, 15_000 + Date.now() - startedMs, false);
    // A call waits only ten seconds for an owner, and the leases of the crashed nodes must expire first.
    await eventually(() => node.registers.registers.get('unused').ask.read());
  }, 900_000);
  afterAll(() => deployment.stop());

  // A node that stalls for longer than its lease repeats a running step with the same key, which has no second effect.
  const isFirstAttempt = (call: Call): boolean =>
    call.key === undefined || call === calls.find(({ name, key }) => name === call.name && key === call.key);
  return {
    observed,
    backend,
    node: () => node,
    callsOf: (id: string): string[] =>
      calls
        .filter(isFirstAttempt)
        .flatMap(({ name }) => (name.startsWith(`${id} `) ? name.slice(id.length + 1) : [])),
    /** Checks that each effect of a run has had one idempotency key, in the release and today. */
    expectOneKeyEach: (id: string): void => {
      const own = [...observed.calls, ...calls].filter(({ name }) => name.startsWith(`${id} `));
      for (const { name, key } of own) expect(key, name).toBe(own.find((call) => call.name === name)?.key);
    },
  };
}
