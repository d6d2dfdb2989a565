// The phases of a rehearsal that talk to its node: the import, the check of each entity, and the final check of the queues.

import type { ClusterManager, OutboxMessagePage } from '@actor/cluster';
import type { Collection } from '@actor/core';
import { lineError } from '@actor/core/internal';
import type { TestNodeConfig } from '../application-node.ts';
import { storesOpenedBy } from '../opened-stores.ts';
import { findWaiting } from '../waiting-messages.ts';
import type { ExportedEntity, ExportSample } from './export-sample.ts';
import { describeError, type Findings, formatCount } from './findings.ts';

export interface Rehearsal extends ExportSample {
  readonly findings: Findings;
  readonly collections: readonly Collection<unknown>[];
  readonly skipMs: number;
  readonly config?: TestNodeConfig | undefined;
  readonly onProgress?: ((text: string) => void) | undefined;
}

const batchSize = 200;
const openStates: readonly unknown[] = ['running', 'queued', 'waiting', 'sleeping'];

function* inBatches<T>(all: readonly T[], what: string, { onProgress }: Rehearsal): Iterable<readonly T[]> {
  for (let at = 0; at < all.length; at += batchSize) {
    onProgress?.(`${what}: ${formatCount(at)} of ${formatCount(all.length)}`);
    yield all.slice(at, at + batchSize);
  }
}

export async function importSample(cluster: ClusterManager, rehearsal: Rehearsal): Promise<void> {
  const { header, records, findings } = rehearsal;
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
    findings.tried.messages += lines.filter(({ record }) => record === 'message').length;
  }
}

/** Resolves with the names of the workflows that have runs. */
export async function checkEntities(
  cluster: ClusterManager,
  rehearsal: Rehearsal,
): Promise<ReadonlySet<string>> {
  const { header, findings, collections } = rehearsal;
  const workflows = new Set<string>();
  const check = async ({ type, id, version, collections: names }: ExportedEntity): Promise<void> => {
    const known = collections.filter(({ name }) => names.includes(name));
    const result = await cluster.checkEntity({ type, id, collections: known });
    if (result === undefined)
      return header.unhosted?.includes(type) === true
        ? findings.skip(`entities of ${type}, which the exporting cluster did not host either`, 1)
        : findings.add({
            kind: 'unhosted',
            type,
            id,
            message: 'The application does not host this type with a store.',
          });
    const { hasState, missingFields = [], runState, mismatch } = result;
    if (!hasState && version !== undefined) throw new Error('The store has lost the imported state.');
    if (runState !== undefined) workflows.add(type);
    if (runState === 'stuck') {
      findings.stuckBefore.add(`${type}/${id}`);
      return findings.skip(`runs of ${type} that were already stuck`, 1);
    }
    findings.tried[openStates.includes(runState) ? 'runs' : 'entities'] += 1;
    if (mismatch !== undefined)
      findings.add({
        kind: 'stuck',
        type,
        id,
        at: mismatch.step,
        code: 'WORKFLOW_CHANGED',
        message: mismatch.why,
      });
    for (const at of missingFields)
      findings.add({
        kind: 'missing-field',
        type,
        id,
        version,
        at,
        message: 'Add a migrate step that sets this field of the initial state.',
      });
    for (const name of names.filter((one) => !known.some((collection) => collection.name === one)))
      findings.skip(`collections "${name}" of ${type}, which the option "collections" lacks`, 1);
  };
  for (const batch of inBatches(rehearsal.entities, 'Loading entities and runs', rehearsal))
    await Promise.all(
      batch.map((entity) =>
        check(entity).catch((error: unknown) => {
          const { type, id, version } = entity;
          findings.tried.entities += 1;
          findings.add({ kind: 'unreadable', type, id, version, ...describeError(error) });
        }),
      ),
    );
  return workflows;
}

export async function countOpenRuns(
  cluster: ClusterManager,
  workflows: Iterable<string>,
  findings: Findings,
): Promise<void> {
  for (const kind of workflows)
    for (const state of openStates) {
      const count = await cluster.askConsole('count', { kind, where: { state } });
      if (count > 0)
        findings.skip(`the later steps of the runs of ${kind} that are still ${String(state)}`, count);
    }
}

/** Reports the dead letters, and the messages from before `sentBeforeMs` that still wait. */
export async function checkQueues(
  cluster: ClusterManager,
  sentBeforeMs: number,
  findings: Findings,
): Promise<void> {
  const entityOf = (key: string) => ({
    type: key.slice(0, key.indexOf('/')),
    id: key.slice(key.indexOf('/') + 1),
  });
  for (const { store } of cluster.inspect().outbox ?? [])
    for (let after: number | undefined = 0; after !== undefined;) {
      const page: OutboxMessagePage = await cluster.askConsole('deadLetters', { store, after, limit: 100 });
      for (const { receiver, sender, message: sent, failure } of page.messages) {
        const message = `A message from ${sender} failed: ${JSON.stringify(failure?.details ?? failure?.name)}`;
        findings.add({
          kind: 'dead-letter',
          ...entityOf(receiver),
          at: sent?.name,
          code: failure?.name,
          message,
        });
      }
      after = page.next;
    }
  for (const queue of storesOpenedBy(cluster.system.runtime).flatMap((store) => store.queue ?? []))
    for (const { receiver } of await findWaiting(queue))
      for (const { sender, sentMs } of await queue.read(receiver, { limit: 1, maxBytes: 1 }))
        if (sentMs < sentBeforeMs)
          findings.add({
            kind: 'undelivered',
            ...entityOf(receiver),
            message: `A message from ${sender} still waits.`,
          });
}
