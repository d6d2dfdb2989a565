// #if !postgres
// Recovers from the permanent loss of most disks. It describes the data in the DATA_DIR of a stopped node.
// With `--accept-loss`, it makes that node the only member of the cluster.

import { parseArgs } from 'node:util';
import { describeRecovery } from '@actor/cluster';
import { fileStorage, recover } from '@actor/raft';
import { exitWithError } from '../env.ts';

const storage = fileStorage({ dir: `${process.env.DATA_DIR || 'data'}/raft` });
const clusterName = '__name__';
try {
  const acceptLoss = parseArgs({ options: { 'accept-loss': { type: 'boolean' } } }).values['accept-loss'];
  console.log(describeRecovery(await recover({ storage, clusterName, acceptLoss })));
} catch (error) {
  exitWithError((error as Error).message);
}
// #end
