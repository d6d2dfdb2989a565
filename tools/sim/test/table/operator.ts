// Runs the commands of `actor-ops` on a simulated cluster. It uses the CLI's own code, without HTTP and files.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { ClusterManager } from '@actor/cluster';
import { AdminClient, type EndpointAddress } from '../../../../packages/ops/src/cli/admin-client.ts';
import { run } from '../../../../packages/ops/src/cli/run.ts';
import type { Shell } from '../../../../packages/ops/src/cli/shell.ts';
import { exportRecords } from '../../../../packages/ops/src/cli/transfer/export-run.ts';
import { importRecords } from '../../../../packages/ops/src/cli/transfer/import-run.ts';
import { findProblems } from '../../../../packages/ops/src/page/report.ts';
import type { Snapshot } from '../../../../packages/ops/src/page/snapshot.ts';
import { WorkflowCounts } from '../../../../packages/ops/src/workflow-counts.ts';

export interface EntityName {
  readonly type: string;
  readonly id: string;
}

export class Operator {
  readonly #findNode: () => ClusterManager;
  readonly #sleep: (ms: number) => Promise<void>;

  constructor(findNode: () => ClusterManager, sleep: (ms: number) => Promise<void>) {
    this.#findNode = findNode;
    this.#sleep = sleep;
  }

  /** Returns a line for each problem that makes `status` exit with 1, with its advice. */
  async status(): Promise<readonly string[]> {
    const fetchSnapshot = this.#openSnapshots();
    const before = await fetchSnapshot();
    await this.#sleep(2_000);
    return findProblems(await fetchSnapshot(), before)
      .filter(({ level }) => level !== 'note')
      .map(({ text, advice = '' }) => `${text}. ${advice}`);
  }

  /** Runs `workflows …`, `outbox …` or `entities call …`, and returns its output. Spaces separate the arguments. */
  async run(line: string): Promise<string> {
    const node = this.#findNode();
    let [output, errors] = ['', ''];
    const shell: Shell = {
      env: {},
      screen: undefined,
      signal: new AbortController().signal,
      print: (text) => void (output += text),
      printError: (text) => void (errors += text),
    };
    const connect = (address: EndpointAddress): AdminClient => {
      const endpoint = new AdminClient(address, shell.signal);
      endpoint.fetchSnapshot = this.#openSnapshots();
      endpoint.askConsole = (name, { confirm: _, ...question }) =>
        node.askConsole(name, { ...question, operator: 'operator' });
      return endpoint;
    };
    assert((await run(line.split(' '), shell, { connect })) <= 1, errors);
    return output;
  }

  /** Runs `export` for one entity or for all data, and returns the file. */
  async export(entity?: EntityName): Promise<string> {
    const node = this.#findNode();
    let file = '';
    const { warnings } = await exportRecords({
      ...entity,
      identity: { exportId: randomUUID(), createdAt: new Date(node.system.runtime.wallMs()).toISOString() },
      fetchPage: (request) => node.exportPage(request),
      cancel: (request) => node.exportPage(request),
      append: async (text) => void (file += text),
      onProgress() {},
    });
    assert.deepEqual(warnings, undefined);
    return file;
  }

  /** Runs `import` for all data, or with `--replace` for one entity. */
  async import(file: string, entity?: EntityName): Promise<void> {
    const node = this.#findNode();
    await importRecords({
      ...entity,
      replace: entity !== undefined,
      allowsInconsistent: false,
      messages: undefined,
      isDryRun: false,
      attemptId: randomUUID(),
      async *open() {
        yield Buffer.from(file);
      },
      sendBatch: (request) => node.importBatch(request),
      onProgress() {},
    });
  }

  async resume(): Promise<void> {
    assert((await this.#findNode().resume()).wasPaused, 'The cluster was not paused.');
  }

  #openSnapshots(): () => Promise<Snapshot> {
    const node = this.#findNode();
    const counts = new WorkflowCounts(node, node.system.runtime);
    return async () => {
      const inspection = await node.inspectAll();
      return { ...inspection, workflows: await counts.get(inspection) };
    };
  }
}
