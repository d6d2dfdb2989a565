// An extension of msgpackr can't be removed, so this application runs in its own process.

import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const application = `
import { deepStrictEqual, fail } from 'node:assert';
import { ClusterManager } from '@actor/cluster';
import { ask, durable, memoryStateStore, protocol, silentLogger } from '@actor/core';
import { memory } from '@actor/transport-memory';

for (const build of ['msgpackr', 'msgpackr/index-no-eval']) {
  const { addExtension } = await import(build);
  for (const Class of [Object, Array, Map, Set, Date, Uint8Array]) addExtension({ Class, type: 1, pack: fail, unpack: fail });
  for (let type = 0; type < 256; type += 1) addExtension({ type, unpack: fail });
}
const box = durable(protocol('box', { put: ask(), get: ask() }), {
  state: () => ({}),
  on: {
    put(ctx, value) {
      ctx.state.value = value;
      ctx.stop();
    },
    get: (ctx) => ctx.state.value,
  },
});
const cluster = new ClusterManager({ clusterName: 'test', nodeName: 'a', transport: memory(), logger: silentLogger });
const boxes = cluster.entities(box, { store: memoryStateStore(), stateLoss: 'accepted' });
await cluster.start();
for (const value of [[{ a: 1 }], new Map([[1, 2n]]), [undefined], new Date(5), new Set([1]), Uint8Array.of(1), 2n ** 70n]) {
  await boxes.get('a').ask.put(value);
  deepStrictEqual(await boxes.get('a').ask.get(), value);
}
await cluster.stop();
console.log('unchanged');
`;

test('the application’s msgpackr extensions, for any class or type code, don’t affect stored states', () => {
  const options = { cwd: import.meta.dirname, encoding: 'utf8', timeout: 60_000 } as const;
  expect(execFileSync(process.execPath, ['--input-type=module', '-e', application], options)).toBe(
    'unchanged\n',
  );
});
