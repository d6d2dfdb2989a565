// A process that starts today's nodes on the data of the application `archive`, and kills itself after a given number of
// I/O operations. It exits with 0 if the nodes serve a call before that.

import { createHook } from 'node:async_hooks';
import { deployArchive, type ObservedArchive } from '../data/archive/app.ts';
import type { Backend } from '../data/nodes.ts';
import { waitUntil } from '../data/wait-until.ts';

export interface FirstStart {
  readonly backend: Backend;
  readonly location: string;
  readonly observed: ObservedArchive;
  readonly operationsMax: number;
}

const { backend, location, observed, operationsMax } = JSON.parse(process.argv[2] ?? '') as FirstStart;

const withoutIo = new Set(['PROMISE', 'Timeout', 'Immediate', 'TickObject', 'Microtask']);
const resources = new Set<number>();
let operations = 0;
createHook({
  init: (id, type) => void (withoutIo.has(type) || resources.add(id)),
  before(id) {
    if (resources.has(id) && (operations += 1) > operationsMax) process.kill(process.pid, 'SIGKILL');
  },
}).enable();

// The clock is set back, so that the stored reminders are left for the tests of the data.
const options = { backend, location, startMs: observed.copiedMs - 600_000 };
const { registers } = await deployArchive(options, observed, { version: 2, perform() {} }).startAll();
await waitUntil('a call succeeds', () =>
  registers.registers
    .get('saved')
    .ask.read()
    .then(Boolean, () => false),
);
process.exit(0);
