// The phases of a rehearsal that talk to its node: the import, the check of each entity, and the final checks.

import type { ClusterManager, OutboxMessagePage } from '@actor/cluster';
import { lineError } from '@actor/core/internal';
import { storesOpenedBy } from '../opened-stores.ts';
import { findWaiting } from '../waiting-messages.ts';
import type { Rehearsal } from './context.ts';
import { checkEntity } from './entity-checks.ts';
import type { Findings, Problem } from './findings.ts';
import { formatCount } from './report.ts';

const batchSize = 200;

function* inBatches<T>(all: readonly T[], what: string, { onProgress }: Rehearsal): Iterable<readonly T[]> {
  for (let at = 0; at < all.length; at += batchSize) {
    onProgress?.(`${what}: ${formatCount(at)} of ${formatCount(all.length)}`);
    yield all.slice(at, at + batchSize);
  }
}

export async function importSample(cluster: ClusterManager, rehearsal: Rehearsal): Promise<void> {
  const { header, records, findings, collections } = rehearsal;
  const request = {
    exportId: header.exportId,
    digest: 'rehearsal',
    attemptId: 'rehearsal',
    replace: false,
    isCheck: false,
  };
  for (const lines of inBatches(records, 'Importing records', rehearsal)) {
    // The check reports each entity of a type that is not hosted.
    const optionalTypes = [...new Set(lines.map(({ type }) => type))];
    const { problem } = await cluster.importBatch({ ...request, optionalTypes, lines });
    if (problem !== undefined) throw lineError(problem.line, problem.cause);
  }
  for (const { record, type, text } of records) {
    if (record === 'message') findings.tried.messages += 1;
    if (record !== 'item') continue;
    const { collection } = JSON.parse(text) as { readonly collection: string };
    const items = `items in "${collection}" of ${type}`;
    if (collections.some(({ name }) => name === collection))
      findings.skip(`the shape of ${items}, which were only migrated; read them through a handler`, 1);
    else findings.skip(`${items}, which the option "collections" lacks`, 1);
  }
}

export async function checkEntities(cluster: ClusterManager, rehearsal: Rehearsal): Promise<void> {
  for (const batch of inBatches(rehearsal.entities, 'Loading entities and runs', rehearsal))
    await Promise.all(batch.map((entity) => checkEntity(cluster, entity, rehearsal)));
}

/** Reports the dead letters, and the messages from before `sentBeforeMs` that still wait. */
export async function checkQueues(
  cluster: ClusterManager,
  sentBeforeMs: number,
  findings: Findings,
): Promise<void> {
  const add = (receiver: string, problem: Omit<Problem, 'type' | 'id'>): void => {
    const slash = receiver.indexOf('/');
    findings.add({ ...problem, type: receiver.slice(0, slash), id: receiver.slice(slash + 1) });
  };
  for (const { store } of cluster.inspect().outbox ?? [])
    for (let after: number | undefined = 0; after !== undefined;) {
      const page: OutboxMessagePage = await cluster.askConsole('deadLetters', { store, after, limit: 100 });
      for (const { receiver, sender, message: sent, failure } of page.messages) {
        const message = `A message from ${sender} failed: ${JSON.stringify(failure?.details ?? failure?.name)}`;
        add(receiver, { kind: 'dead-letter', at: sent?.name, code: failure?.name, message });
      }
      after = page.next;
    }
  for (const queue of storesOpenedBy(cluster.system.runtime).flatMap((store) => store.queue ?? []))
    for (const { receiver } of await findWaiting(queue))
      for (const { sender, sentMs } of await queue.read(receiver, { limit: 1, maxBytes: 1 }))
        if (sentMs < sentBeforeMs)
          add(receiver, { kind: 'undelivered', message: `A message from ${sender} still waits.` });
}
