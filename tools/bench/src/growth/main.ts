// Prints the cost per item at 1, 3 and 10 times a typical size. The cost per item stays constant if the total
// scales linearly.
import { parseArgs } from 'node:util';
import { Child } from '../child.ts';
import { formatNumber } from '../figure.ts';
import { load, machine } from '../machine.ts';
import { formatTable } from '../table.ts';
import type { GrowthRequest } from './member.ts';
import type { Cost } from './meter.ts';
import { rows } from './rows.ts';

const factors = [1, 3, 10];
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    /** Divides the sizes by 100, as a smoke test. */
    quick: { type: 'boolean', default: false },
  },
});
const unknown = positionals.find((name) => rows[name] === undefined);
if (unknown !== undefined) {
  console.error(
    `Unknown row "${unknown}". Usage: pnpm bench growth [${Object.keys(rows).join('|')}]… [--quick]`,
  );
  process.exit(2);
}

async function measure(row: string, count: number): Promise<Cost> {
  const child = new Child<GrowthRequest, Cost>(new URL('member.js', import.meta.url), ['--expose-gc']);
  try {
    return await child.ask({ kind: 'measure', row, count });
  } finally {
    await child.kill();
  }
}

console.log(machine());
const loadBefore = load();
const lines: string[][] = [];
const notes: string[] = [];
for (const [name, { title, usual }] of Object.entries(rows)) {
  if (positionals.length > 0 && !positionals.includes(name)) continue;
  console.error(`… ${name}`);
  const sizes = factors.map((factor) =>
    values.quick ? Math.max(factor, Math.ceil((factor * usual) / 100)) : factor * usual,
  );
  const costs: Cost[] = [];
  for (const size of sizes) costs.push(await measure(name, size));
  notes.push(...costs.flatMap(({ note }) => (note === undefined ? [] : `${name}: ${note}.`)));
  const last = costs.at(-1);
  const written = (figure: number | undefined): string => (figure === undefined ? '' : formatNumber(figure));
  lines.push([
    title,
    sizes.map((size) => size.toLocaleString('en-US')).join(' / '),
    ...costs.map(({ usEach }) => formatNumber(usEach)),
    written(last?.stallMs),
    written(last?.bytesEach),
  ]);
}
const head = ['many', 'count', 'µs each, 1 ×', '3 ×', '10 ×', 'longest stall at 10 ×, ms', 'bytes each'];
console.log(`\n${formatTable(head, lines)}\n`);
for (const note of notes) console.log(note);
console.log(`Load average: ${loadBefore} at the start, ${load()} at the end.`);
