// A user's application, for the tests that install the packages from tarballs.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { npmInstall, run } from '../release/packing.ts';

/** Installs the tarballs into a folder that contains only a manifest, as a user would. */
export function install(folder: string, ...tarballs: readonly string[]): void {
  writeFileSync(join(folder, 'package.json'), '{ "name": "a-user", "private": true, "type": "module" }');
  npmInstall(folder, ...tarballs);
}

/** A minimal application with two nodes, a stored entity and one remote ask, which shows that the packages work together. */
export const program = `
import { actor, ask, durable, memoryStateStore, protocol } from '@actor/core';
import { ClusterManager } from '@actor/cluster';
import { staticDiscovery } from '@actor/discovery-static';
import { tcp } from '@actor/transport-tcp';

const Greeter = protocol('greeter', { greet: ask<string, string>() });
const greeter = actor(Greeter, { state: () => ({}), on: { greet: (_ctx, name) => \`Hello, \${name}\` } });
const secret = 'a secret that only this test uses';
const a = new ClusterManager({ clusterName: 'packed', nodeName: 'a', host: '127.0.0.1', port: 0, transport: tcp({ secret }), discovery: staticDiscovery([]) });
await a.start();
const echo = durable(protocol('echo', { add: ask<string, string>() }), { state: () => ({ text: '' }), on: { add(ctx, text) { ctx.stop(); return (ctx.state.text += text); } } });
const stored = a.entities(echo, { store: memoryStateStore(), stateLoss: 'accepted' }).get('one');
await stored.ask.add('saved');
if ((await stored.ask.add(' and loaded')) !== 'saved and loaded') throw new Error('The state was lost.');
a.registerActor(greeter, { name: 'greeter' });
const b = new ClusterManager({ clusterName: 'packed', nodeName: 'b', host: '127.0.0.1', port: 0, transport: tcp({ secret }), discovery: staticDiscovery([String(a.address)]) });
await b.start();
const greeting: string = await b.ref(Greeter, \`\${String(a.address)}/greeter\`).ask.greet('b');
console.log(greeting);
await b.stop();
await a.stop();
`;

/** Runs a pool on the installed package `core`, and returns the id of the thread that replied. */
export function threadOfPool(folder: string, core: string): number {
  const worker = `
    import { threadId } from 'node:worker_threads';
    import { actor, ask, protocol } from '${core}';
    export const worker = actor(protocol('worker', { thread: ask() }), { module: import.meta.url, on: { thread: () => threadId } });
  `;
  const main = `
    import { ActorSystem, pool } from '${core}';
    import { worker } from './worker.js';
    const system = new ActorSystem();
    const workers = system.spawn(pool(worker, { threads: 1, policy: 'round-robin' }));
    console.log(String(await workers.ask.thread(undefined, { timeoutMs: 60_000 })));
    await system.stop();
  `;
  writeFileSync(join(folder, 'worker.js'), worker);
  writeFileSync(join(folder, 'pool.js'), main);
  return Number(run(folder, process.execPath, 'pool.js'));
}

/** Starts a node on the installed packages whose names start with `prefix`, and returns its console's HTML. */
export function consolePage(folder: string, prefix: string): string {
  const main = `
    import { ClusterManager } from '${prefix}cluster';
    import { silentLogger } from '${prefix}core';
    import { admin } from '${prefix}ops';
    import { memory } from '${prefix}transport-memory';
    const node = new ClusterManager({ clusterName: 'packed', nodeName: 'a', transport: memory(), logger: silentLogger });
    await node.start();
    const endpoint = admin({ port: 0 });
    await node.open(endpoint);
    console.log(await (await fetch(endpoint.url)).text());
    await node.stop();
  `;
  writeFileSync(join(folder, 'console.js'), main);
  return run(folder, process.execPath, 'console.js');
}
