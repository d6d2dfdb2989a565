// Exports the LMDB state store for tests. The latest release has a bundle of this file, so the name and signature of the export must not change.

import { systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import { lmdbStateStore } from '@actor/storage-lmdb';

export const storeIn = (dir) =>
  lmdbStateStore({ dir })({ runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' });
