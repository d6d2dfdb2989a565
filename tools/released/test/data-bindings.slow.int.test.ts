// Tests that the store bindings in the data of a release keep a current node from using another store.

import { describe, expect, test } from 'vitest';
import { hasPostgres } from '../../../packages/postgres/test/server.int.ts';
import { withTheater } from '../data/deployment.ts';
import type { Fixture } from '../data/fixture.ts';
import type { Backend } from '../data/nodes.ts';
import { describeFixtures, eventually, open } from './data-copy.ts';

const releasesWithoutBindings = ['7561df54', 'da64e3d6', 'e2d6e482', '0b41224a'];
const boundStores: Partial<Record<Backend, string>> = {
  raft: 'the replicated store "entity-state"',
  postgres: 'the schema "actor" of the database "postgres"',
};

function testWrongStore(fixture: Fixture, backend: Backend): void {
  const { node, callNames } = open(fixture, backend, {
    afterMs: 180_000,
    isSameServer: true,
    hasWrongStore: true,
  });

  test('the first current node refuses the entity types, and names the store that the release has bound', async () => {
    const reasons = () => node().cluster.health().reasons;
    // The store starts only when the registration of the release's crashed node has expired.
    await eventually(() =>
      expect(reasons().find((reason) => reason.includes('"hall"'))).toContain(boundStores[backend]),
    );
    const hall = withTheater(node()).halls.get('patched');
    await expect(hall.ask.sell('intruder', { timeoutMs: 2_000 })).rejects.toMatchObject({ outcome: 'none' });
    expect(callNames()).not.toContain('patched sell intruder');
  });
}

describe.skipIf(!hasPostgres)('store bindings', () => {
  describeFixtures('with the wrong store', testWrongStore, {
    isWanted: (release, backend) => backend in boundStores && !releasesWithoutBindings.includes(release),
  });
});
