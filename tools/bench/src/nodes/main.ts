// Prints what each node of a cluster on PostgreSQL costs, with gossip, as the cluster grows.
import { parseArgs } from 'node:util';
import { formatNumber } from '../figure.ts';
import { formatTable } from '../table.ts';
import { measure, type Result } from './measure.ts';
import { realWorld } from './real.ts';
import { simulatedWorld } from './simulated.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    /** Measures for one second, as a smoke test. */
    quick: { type: 'boolean', default: false },
  },
});
const columns = positionals.length > 0 ? positionals : ['3', '10', '30', '10-simulated', '100-simulated'];
if (!columns.every((column) => /^[1-9]\d*(-simulated)?$/.test(column))) {
  console.error('Usage: pnpm bench nodes [COUNT|COUNT-simulated]… [--quick]');
  process.exit(2);
}

const rows: Readonly<Record<string, (result: Result) => number | undefined>> = {
  'idle: statements per second': ({ idle }) => idle.statements,
  'idle: rows received per second': ({ idle }) => idle.rows,
  'idle: frames per second': ({ idle }) => idle.frames,
  'idle: frames per second, on the leader': ({ idle }) => idle.leaderFrames,
  'idle: bytes per second, in frames': ({ idle }) => idle.bytes,
  'idle: bytes per second, over TCP': ({ idle }) => idle.tcpBytes,
  'idle: database connections': ({ idleConnections }) => idleConnections,
  'keyed call: statements': ({ call }) => call.statements,
  'keyed call: frames': ({ call }) => call.frames,
  'keyed call: bytes, in frames': ({ call }) => call.bytes,
  'keyed calls: database connections': ({ busyConnections }) => busyConnections,
  'seconds to form the cluster': ({ startMs }) => startMs / 1_000,
};

const results: Result[] = [];
for (const column of columns) {
  console.error(`… ${column}`);
  await using world = await (column.endsWith('simulated') ? simulatedWorld() : realWorld());
  results.push(await measure(world, Number.parseInt(column), values.quick ? 1_000 : 10_000));
}
const format = (figure: number | undefined): string => (figure === undefined ? '–' : formatNumber(figure));
const lines = Object.entries(rows).map(([title, read]) => [
  title,
  ...results.map((one) => format(read(one))),
]);
console.log(formatTable(['nodes', ...columns], lines));
