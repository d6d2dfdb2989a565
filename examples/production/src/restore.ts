// `node dist/restore.js FILE` restores a backup into DATA_DIR, which must be empty. With `--verify`, it only
// checks and describes the backup. Read docs/operations/backups.md before using it.

import { parseArgs } from 'node:util';
import { fileStorage, restoreBackup } from '@actor/raft';

const { DATA_DIR = 'data' } = process.env;
const { values, positionals } = parseArgs({
  options: { verify: { type: 'boolean' } },
  allowPositionals: true,
});
const [file] = positionals;
if (file === undefined) throw new Error('Usage: node dist/restore.js [--verify] FILE');
const storage = values.verify === true ? undefined : fileStorage({ dir: `${DATA_DIR}/raft` });
const { nodeId, createdMs } = await restoreBackup({ file, storage });
console.log(`The backup is intact. ${nodeId} made it at ${new Date(createdMs).toISOString()}.`);
if (storage !== undefined) console.log(`It is restored in ${DATA_DIR}. The node will start paused.`);
