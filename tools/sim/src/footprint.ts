// Prints the heap objects and bytes that one loaded entity takes after a keyed call, as JSON. It counts what passivation
// frees, so the store's data is not included.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { writeHeapSnapshot } from 'node:v8';
import { ClusterManager, defineApp } from '@actor/cluster';
import { ask, durable, memoryStateStore, protocol, reliable } from '@actor/core';
import { memory } from '@actor/transport-memory';

interface HeapSnapshot {
  readonly snapshot: { readonly meta: { node_fields: string[]; node_types: [string[]] } };
  readonly nodes: readonly number[];
}

const entityCount = 2_000;

/** Counts everything but compiled code, which changes by itself. */
function countHeap(): { readonly objects: number; readonly bytes: number } {
  const dir = mkdtempSync(`${tmpdir()}/footprint-`);
  const { snapshot, nodes } = JSON.parse(
    readFileSync(writeHeapSnapshot(`${dir}/heap`), 'utf8'),
  ) as HeapSnapshot;
  rmSync(dir, { recursive: true });
  const fields = snapshot.meta.node_fields;
  const [codeType, sizeField] = [snapshot.meta.node_types[0].indexOf('code'), fields.indexOf('self_size')];
  let [objects, bytes] = [0, 0];
  for (let at = 0; at < nodes.length; at += fields.length) {
    if (nodes[at] === codeType) continue;
    objects += 1;
    bytes += nodes[at + sizeField] ?? 0;
  }
  return { objects, bytes };
}

const counter = durable(protocol('counter', { add: ask<number, number>() }), {
  state: () => ({ total: 0 }),
  on: { add: (ctx, amount) => (ctx.state.total += amount) },
});
const cluster = new ClusterManager({
  clusterName: 'footprint',
  nodeName: 'a',
  transport: memory(),
  askTimeoutMs: 60_000,
  logLevel: 'silent',
});
const app = defineApp((node) => node.entities(counter, { shards: 1, stateLoss: 'accepted' }));
const counters = app(cluster, memoryStateStore());
await cluster.start();
for (let id = 0; id < entityCount; id += 1) await reliable(counters.get(`counter-${id}`)).ask.add(1);
const loaded = countHeap();
cluster.reconfigure({ entities: { counter: { passivateAfterMs: 100 } } });
while (cluster.inspect().entities?.some(({ count }) => count > 0) === true) await setTimeout(50);
const passivated = countHeap();
const [objects, bytes] = [loaded.objects - passivated.objects, loaded.bytes - passivated.bytes];
console.log(
  JSON.stringify({ objects: Math.round(objects / entityCount), bytes: Math.round(bytes / entityCount) }),
);
await cluster.stop();
