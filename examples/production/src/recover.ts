// Disaster recovery after a majority of the disks is permanently lost. `node dist/recover.js` describes the
// Raft log in DATA_DIR. With `--accept-loss`, it makes this node the only member. Read
// docs/operations/backups.md before using it.

import { describeRecovery } from '@actor/cluster';
import { fileStorage, recover } from '@actor/raft';

const { DATA_DIR = 'data' } = process.env;
const acceptLoss = process.argv.includes('--accept-loss');
const storage = fileStorage({ dir: `${DATA_DIR}/raft` });
console.log(describeRecovery(await recover({ storage, clusterName: 'shop', acceptLoss })));
