// Measures the collaborative editor beside Hocuspocus with its SQLite extension: memory, edits per second, and the
// delay until another editor sees an edit, also while large values are on their way.
import { inspect, parseArgs } from 'node:util';
import { load, machine } from '../machine.ts';
import { formatTable } from '../table.ts';
import { type Column, columns, withProcesses } from './deployments.ts';
import { prepareHocuspocus } from './hocuspocus.ts';
import { workloads } from './workloads.ts';

const workloadNames = Object.keys(workloads) as (keyof typeof workloads)[];

function select<T extends string>(known: readonly T[], given: readonly string[]): readonly T[] {
  const unknown = given.find((name) => !known.some((one) => one === name));
  if (unknown !== undefined) throw new TypeError(`Unknown name "${unknown}".`);
  return known.filter((name) => given.length === 0 || given.includes(name));
}

function parseCommandLine() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: { only: { type: 'string', multiple: true, default: [] }, quick: { type: 'boolean' } },
    });
    return {
      chosenColumns: select(columns, positionals),
      chosenWorkloads: select(workloadNames, values.only),
      scale: values.quick ? { documentCount: 20, roundMs: 200 } : { documentCount: 1_000, roundMs: 2_000 },
    };
  } catch (error) {
    console.error((error as Error).message);
    console.error(
      `Usage: pnpm bench documents [${columns.join('] [')}] [--only ${workloadNames.join('|')}]… [--quick]`,
    );
    return process.exit(2);
  }
}

function isAvailable(column: Column): boolean {
  try {
    if (column === 'hocuspocus') prepareHocuspocus();
    return true;
  } catch (error) {
    console.log(`Skipping ${column}. ${(error as Error).message}`);
    return false;
  }
}

const { chosenColumns, chosenWorkloads, scale } = parseCommandLine();
console.log(`${machine()}\nLoad average: ${load()}.`);
const available = chosenColumns.filter(isAvailable);
const table = new Map<string, Partial<Record<Column, string>>>();
for (const column of available) {
  const record = (name: string, figure: string) => table.set(name, { ...table.get(name), [column]: figure });
  try {
    await withProcesses(column, async (processes) => {
      for (const workload of chosenWorkloads) {
        console.error(`… ${column}: ${workload}`);
        for await (const [name, figure] of workloads[workload](processes, scale)) record(name, figure);
      }
      const { clients, bystanders } = processes;
      const counts = await Promise.all([clients, bystanders].map((one) => one.ask({ kind: 'countLosses' })));
      record('Reconnects in the whole run', `${counts.flat().reduce((sum, count) => sum + count)}`);
    });
  } catch (error) {
    process.exitCode = 1;
    console.log(`${column} FAILED: ${inspect(error)}`);
  }
}
const rows = Array.from(table, ([name, figures]) => [
  name,
  ...available.map((one) => figures[one] ?? 'failed'),
]);
console.log(`\n${formatTable(['measurement', ...available], rows)}`);
