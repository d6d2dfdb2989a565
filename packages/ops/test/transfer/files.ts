// Runs exports and imports between a node and a string, without HTTP and the file system.

import type { ClusterManager } from '@actor/cluster';
import { type ExportOptions, exportRecords } from '../../src/cli/transfer/export-run.ts';
import { type ImportOptions, importRecords } from '../../src/cli/transfer/import-run.ts';

let attempts = 0;

export async function exportText(cluster: ClusterManager, options: Partial<ExportOptions> = {}) {
  let text = '';
  const summary = await exportRecords({
    identity: { exportId: `export-${(attempts += 1)}`, createdAt: '' },
    fetchPage: (request) => cluster.exportPage(request),
    cancel: (request) => cluster.exportPage(request),
    append: async (more) => void (text += more),
    onProgress: () => {},
    ...options,
  });
  return { ...summary, text };
}

export const importText = (cluster: ClusterManager, text: string, options: Partial<ImportOptions> = {}) =>
  importRecords({
    attemptId: `import-${(attempts += 1)}`,
    async *open() {
      yield Buffer.from(text);
    },
    sendBatch: (request) => cluster.importBatch(request),
    onProgress: () => {},
    ...{ replace: false, allowsInconsistent: false, messages: undefined, isDryRun: false },
    ...options,
  });
