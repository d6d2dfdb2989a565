// The part of a node that the admin endpoint uses.

import type { ClusterManager } from '@actor/cluster';

/** The methods of a node that the admin endpoint uses. */
export type AdminNode = Pick<
  ClusterManager,
  | ('health' | 'inspect' | 'inspectAll' | 'askConsole' | 'isInMaintenance')
  | ('leave' | 'reconfigure' | 'reconfigureCluster' | 'upgrade' | 'resume')
  | ('streamBackup' | 'exportPage' | 'importBatch')
>;
