// Disaster recovery after a majority of the disks is permanently lost. `node dist/recover.js` describes the
// Raft log in DATA_DIR. With `--accept-loss`, it makes this node the only member. Read
// docs/operations/backups.md before using it.

import { fileStorage, recover } from '@actor/raft';

const { DATA_DIR = 'data' } = process.env;
const acceptLoss = process.argv.includes('--accept-loss');
const { groups, risks } = await recover({
  storage: fileStorage({ dir: `${DATA_DIR}/raft` }),
  clusterName: 'shop',
  acceptLoss,
});
for (const { number, last, voters } of groups)
  console.log(`group ${number}: term ${last.term}, index ${last.index}, voters ${voters.join(', ')}`);
console.log(
  acceptLoss
    ? 'This node is now the only member of the cluster. Start it to resume service.'
    : `\n${risks.join('\n')}`,
);
