// An application that must exit on its own once it is idle.
import { ActorSystem, pool } from '@actor/core';
import { worker } from './worker.ts';

const workers = new ActorSystem().spawn(pool(worker, { threads: 2, policy: 'round-robin' }));
console.log(await workers.ask.add({ a: 1, b: 2 }, { timeoutMs: 120_000 }));
