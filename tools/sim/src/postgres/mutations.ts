// Known bugs that are injected into PostgreSQL consensus and storage, to check that the simulation finds
// them.
import type { Catalogue, Mutation } from '../mutation-gate.ts';
import { durableBugs } from '../transfers/mutations.ts';
import type { DatabaseFault } from './faults.ts';
import { built } from './subject.ts';

const crashes: readonly DatabaseFault[] = [1_000, 3_000, 5_000, 7_000].map((atMs) => ({
  ...({ kind: 'restart', isCrash: true } as const),
  atMs,
  forMs: 100,
}));
const clockSetBack: readonly DatabaseFault[] = [
  { kind: 'database-clock', byMs: -86_400_000, atMs: 500, forMs: 0 },
  ...['node-1', 'node-2', 'node-3'].map((node) => ({ kind: 'kill', node, atMs: 600, forMs: 100 }) as const),
];
const kills: readonly DatabaseFault[] = ['node-1', 'node-2', 'node-3'].map((node) => ({
  kind: 'kill',
  node,
  atMs: 4_000,
  forMs: 100,
}));
/** A harmless fault that only keeps the clients running for its duration. */
const calm: readonly DatabaseFault[] = [{ kind: 'mishaps', rate: 0, atMs: 0, forMs: 5_000 }];

const mutations: readonly Mutation[] = [
  {
    row: 'P1',
    bug: 'a server crash loses committed log entries',
    file: 'log/log-statements.js',
    text: "when 'off' then 'local'",
    replacement: "when 'off' then 'off'",
    schedule: { faults: crashes },
  },
  {
    row: 'P2',
    bug: 'a dead leader keeps its lease while the database clock is behind',
    file: 'log/leadership.js',
    text: 'Math.min(leaderLeftMs, localRemainingMs)',
    replacement: 'leaderLeftMs',
    schedule: { faults: clockSetBack },
  },
  {
    row: 'P3',
    bug: 'db.save succeeds although the server rolled back its commit',
    file: 'connection/database.js',
    text: "if (command === 'ROLLBACK')",
    replacement: 'if (false)',
    schedule: { faults: calm },
  },
  {
    row: 'P4',
    bug: 'an updated index row keeps its old index entry',
    file: 'schema/schema-batches.js',
    text: 'where before.place <> all (given.places)',
    replacement: 'where false',
    size: { tickets: true },
    schedule: { faults: calm },
  },
  {
    row: 'P5',
    bug: 'the query for due reminders returns nothing',
    file: 'store/entity-queries.js',
    text: 'const hits = rows.map(',
    replacement: 'const hits = [].map(',
    size: { tickets: true },
    schedule: { faults: kills },
  },
  ...durableBugs({}).map((bug) => ({ ...bug, schedule: { faults: calm } })),
];

export const postgresBugs: Catalogue = { simulation: 'postgres', built, mutations, testedBugs: [] };
