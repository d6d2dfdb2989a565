// Checks that the text replacements of `pnpm sim --mutations` still match the built packages after code
// changes.
import { expect, test } from 'vitest';
import { clientBugs } from '../src/clients/mutations.ts';
import { clusterBugs } from '../src/cluster/mutations.ts';
import { gossipBugs } from '../src/gossip/mutations.ts';
import { ledgerBugs } from '../src/ledger/mutations.ts';
import { mutatedSources } from '../src/mutation-gate.ts';
import { postgresBugs } from '../src/postgres/mutations.ts';
import { raftBugs } from '../src/raft/mutations.ts';

test.each([
  { ...clientBugs, simulation: 'clients' },
  clusterBugs,
  gossipBugs,
  ledgerBugs,
  postgresBugs,
  raftBugs,
])('every known bug of $simulation can be injected into the built code', ({ built, mutations }) => {
  expect(mutations).not.toEqual([]);
  for (const mutation of mutations)
    expect(Object.values(mutatedSources(mutation, built))[0]).toContain(mutation.replacement);
});
