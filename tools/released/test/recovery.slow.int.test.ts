// Tests that the recovery report names the stores in the data of each release.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeRecovery } from '@actor/cluster';
import { fileStorage, recover } from '@actor/raft';
import { expect, onTestFinished, test } from 'vitest';
import { readFixture, releasesWithData, restoreFiles } from '../data/fixture.ts';

for (const backend of ['raft', 'raft-cluster', 'raft-disk'] as const)
  test.for(releasesWithData(backend))(
    `recovery finds the entities of release %s on ${backend}`,
    async (release) => {
      const dir = mkdtempSync(join(tmpdir(), 'released-recovery-'));
      onTestFinished(() => rmSync(dir, { recursive: true }));
      const fixture = readFixture(release, backend);
      restoreFiles(fixture, dir);
      const storage = fileStorage({ dir: join(dir, 'a'), segmentBytes: 3_145_728 });
      const report = describeRecovery(await recover({ storage, clusterName: 'bank' }));
      const store = backend === 'raft-disk' ? 'entity-state:disk' : 'entity-state';
      const shopStores = fixture.observed.shop === undefined ? [] : ['branches'];
      expect(report.match(/\S+(?=: term )/g)?.toSorted()).toEqual([...shopStores, store, 'journal']);
    },
  );
