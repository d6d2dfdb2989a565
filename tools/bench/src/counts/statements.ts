// Counts the statements of a start, and of the two features that have the most work for each call.
import { defineApp } from '@actor/cluster';
import { ask, durable, protocol } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { range } from '../features/app.ts';
import { features } from '../features/features.ts';
import { startRig } from '../features/rig.ts';
import { untilQuiet } from '../poll.ts';
import { Database } from '../postgres/database.ts';
import { sent } from '../postgres/statements.ts';
import { startSingleNode } from '../single-node.ts';

const twentyTypes = defineApp((cluster) => {
  for (const at of range(10)) {
    cluster.entities(
      durable(protocol(`entity-${at}`, { get: ask() }), { state: () => ({}), on: { get() {} } }),
    );
    workflows(
      cluster,
      workflow(protocol(`workflow-${at}`, { run: ask() }), async () => {}),
    );
  }
});

/** Counts on an empty database, until the node has read the records of its shards. */
async function countStart(dir: string, { connectionString }: Database): Promise<number> {
  const before = sent.statements;
  const postgres = { schema: 'twenty_types' };
  await using _ = await startSingleNode(twentyTypes, { store: 'postgres', dir, connectionString, postgres });
  await untilQuiet(() => sent.statements, 1_500, 30);
  return sent.statements - before;
}

export async function countStatements(dir: string, matches: number): Promise<Record<string, number>> {
  await using database = await Database.start(dir);
  const start = await countStart(dir, database);
  await using rig = await startRig('postgres', database, dir);
  return {
    'a start with 20 types': start,
    "a feed's item for 100 readers": (await features.feedReaders.run(rig, 100)).writes,
    'an entity of `callEveryMatch`': (await features.callEveryMatch.run(rig, matches)).writes,
  };
}
