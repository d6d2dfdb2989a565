// Prints the costs that depend little on the machine: WAL, stored bytes and statements, each on one node.
import { parseArgs } from 'node:util';
import { formatNumber } from '../figure.ts';
import { machine } from '../machine.ts';
import { inDataDir } from '../on-disk.ts';
import { formatTable } from '../table.ts';
import { agesInDays, measureSpace } from './space.ts';
import { countStatements } from './statements.ts';
import { measureWal, walLoads } from './wal.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    /** Makes a twentieth of the calls. The results are not meaningful. */
    quick: { type: 'boolean', default: false },
  },
});
const scale = values.quick ? 0.05 : 1;
const whole = (count: number): string => Math.max(0, Math.round(count)).toLocaleString('en-US');

const tables: Readonly<Record<string, () => Promise<string>>> = {
  async wal() {
    const rows = [];
    for (const full of walLoads) {
      const load = { ...full, earlierRuns: full.earlierRuns * scale };
      const counts = [...(await measureWal(load)), load.runsPerCheckpoint, load.earlierRuns];
      rows.push([load.unit, ...counts.map(whole)]);
    }
    return formatTable(
      ['WAL, bytes', 'without checkpoints', 'with', 'runs per checkpoint', 'earlier runs'],
      rows,
    );
  },
  async space() {
    const results = await inDataDir((dir) => measureSpace(dir, 1_000 * scale));
    const ages = agesInDays.map((days) => (days === 0 ? 'at first' : `after ${days} days`));
    const rows = results.map(({ call, store, bytes }) => [call, store, ...bytes.map(whole)]);
    return formatTable(['stored bytes', 'store', ...ages], rows);
  },
  async statements() {
    const counts = Object.entries(await inDataDir((dir) => countStatements(dir, 2_000 * scale)));
    return formatTable(
      ['on PostgreSQL', 'statements'],
      counts.map(([unit, count]) => [unit, formatNumber(count)]),
    );
  },
};

const chosen = Object.entries(tables).filter(([name]) => name.includes(values.only));
if (chosen.length === 0) {
  console.error(`Usage: pnpm bench counts [--only ${Object.keys(tables).join('|')}] [--quick]`);
  process.exit(2);
}
console.log(machine());
for (const [, table] of chosen) console.log(`\n${await table()}`);
