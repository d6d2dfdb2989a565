// Makes one keyed call to each of very many entities, on a node with a limited heap and its store on disk. It exits with
// 1 if a call fails, or if the node loses its lease.
import { spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { load, machine } from '../machine.ts';
import { cacheDir } from '../on-disk.ts';

const { values } = parseArgs({
  options: {
    count: { type: 'string', default: '1000000' },
    'heap-mb': { type: 'string', default: '1024' },
    /** The node's `leaseMs`. Raise it only on a machine that other programs overload. */
    'lease-ms': { type: 'string', default: '2000' },
  },
});

console.log(machine());
const loadBefore = load();
await mkdir(cacheDir, { recursive: true });
const dir = await mkdtemp(`${cacheDir}bench-`);
const member = fileURLToPath(new URL('member.js', import.meta.url));
const { status } = spawnSync(
  process.execPath,
  [`--max-old-space-size=${values['heap-mb']}`, member, dir, values.count, values['lease-ms']],
  { stdio: 'inherit' },
);
await rm(dir, { recursive: true });
console.log(`Load average: ${loadBefore} at the start, ${load()} at the end.`);
process.exitCode = status === 0 ? 0 : 1;
