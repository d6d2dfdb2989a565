// Restores one entity, as the CLI's `export --id` and `import --id --replace` do.
import type { ClusterManager } from '@actor/cluster';

let attempts = 0;

export async function exportLines(cluster: ClusterManager, type: string, id: string): Promise<string[]> {
  const texts: string[] = [];
  let cursor: string | undefined;
  do {
    const page = await cluster.exportPage({ type, id, cursor });
    texts.push(...page.lines);
    cursor = page.cursor;
  } while (cursor !== undefined);
  return texts;
}

/** Exports an entity, and resolves with a function that restores it. */
export async function exportEntity(cluster: ClusterManager, type: string, id: string) {
  const texts = await exportLines(cluster, type, id);
  const recordOf = (text: string) => (JSON.parse(text) as { record: string }).record;
  const isEntity = (text: string) => Number(recordOf(text) === 'entity');
  const lines = texts
    .filter((text) => recordOf(text) !== 'message')
    .toSorted((a, b) => isEntity(a) - isEntity(b))
    .map((text, at) => ({ number: at + 2, position: at + 1, text }));
  return async (node = cluster): Promise<void> => {
    const attempt = {
      exportId: 'export',
      digest: 'digest',
      attemptId: `attempt-${++attempts}`,
      isCheck: false,
    };
    const { problem } = await node.importBatch({
      ...attempt,
      entity: { type, id },
      replace: true,
      lines,
    });
    if (problem !== undefined) throw new Error(JSON.stringify(problem));
  };
}
