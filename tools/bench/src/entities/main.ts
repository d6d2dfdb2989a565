// Sustains keyed calls to very many entities, on one node with a limited heap. It exits with 1 if a call fails, or if
// the node loses its lease.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { load, machine } from '../machine.ts';
import { cacheDir } from '../on-disk.ts';
import { Server } from '../postgres/server.ts';
import type { MemberOptions } from './member.ts';

const { values } = parseArgs({
  options: {
    /** The number of entities. */
    count: { type: 'string', default: '1000000' },
    /** The number of calls, which go to each entity in turn. The default is one for each entity. */
    calls: { type: 'string' },
    /** The calls per second. The default is as many as the node can handle. */
    rate: { type: 'string', default: 'Infinity' },
    /** `disk` or `memory` for Raft, or `postgres`. */
    store: { type: 'string', default: 'disk' },
    'heap-mb': { type: 'string', default: '1024' },
  },
});
const { store } = values;
if (store !== 'disk' && store !== 'memory' && store !== 'postgres') {
  console.error(`Unknown store "${store}". Use disk, memory or postgres.`);
  process.exit(2);
}

console.log(machine());
const loadBefore = load();
await mkdir(cacheDir, { recursive: true });
const dir = await mkdtemp(`${cacheDir}bench-`);
const database = store === 'postgres' ? await Server.start(dir) : undefined;
const options: MemberOptions = {
  dir,
  store,
  connectionString: database?.connectionString,
  entityCount: Number(values.count),
  callCount: Number(values.calls ?? values.count),
  callIntervalMs: 1_000 / Number(values.rate),
};
const member = spawn(
  process.execPath,
  [
    `--max-old-space-size=${values['heap-mb']}`,
    fileURLToPath(new URL('member.js', import.meta.url)),
    JSON.stringify(options),
  ],
  { stdio: 'inherit' },
);
await once(member, 'exit');
await database?.stop();
await rm(dir, { recursive: true });
console.log(`Load average: ${loadBefore} at the start, ${load()} at the end.`);
process.exitCode = member.exitCode === 0 ? 0 : 1;
