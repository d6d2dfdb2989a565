import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { EtcdServer, hasEtcd } from './etcd-server.int.ts';
import { Nodes } from './nodes.int.ts';

const packagePath = (path: string): string => fileURLToPath(new URL(`../${path}`, import.meta.url));
const readme = readFileSync(packagePath('README.md'), 'utf8');
const nodes = new Nodes();

/** Returns the output that the README shows for a command. */
function documentedOutput(command: string): string {
  const block = readme.split(`$ ${command}\n`)[1]?.split(/^(?:\$ |```)/m)[0];
  if (block === undefined) throw new Error(`The README shows no output for "${command}".`);
  return block;
}

describe.skipIf(!hasEtcd)('the README, checked against a real etcd', () => {
  let server: EtcdServer;
  beforeAll(async () => void (server = await EtcdServer.start()));
  afterAll(async () => {
    await nodes.stop();
    await server.close();
  });

  test.each(['README.md', '../../docs/guides/basic-api.md'])(
    'the example of %s prints the documented output and leaves nothing in etcd',
    (page) => {
      const [, code = ''] = /```ts check\n([\s\S]*?)```/.exec(readFileSync(packagePath(page), 'utf8')) ?? [];
      const [, expectedOutput] = /console\.log.*\/\/ (.*)$/m.exec(code) ?? [];
      const folder = packagePath('.cache');
      mkdirSync(folder, { recursive: true });
      try {
        // The example has no type annotations, so Node can run it directly against the built packages.
        writeFileSync(`${folder}/example.mjs`, code.replace('http://127.0.0.1:2379', server.url));
        const { stdout, stderr } = spawnSync(process.execPath, [`${folder}/example.mjs`], {
          encoding: 'utf8',
          timeout: 30_000,
        });
        // Log lines are JSON, so every other line is output of the example.
        expect(stdout.match(/^[^{].*$/gm), stderr).toEqual([expectedOutput]);
        expect(server.ctl('get', '--prefix', '/actor/')).toBe('');
      } finally {
        rmSync(folder, { recursive: true });
      }
    },
  );

  test('etcdctl prints exactly what the README shows', async () => {
    const zones = [
      ['node-1', '10.0.0.1', 'a'],
      ['node-2', '10.0.0.2', 'b'],
    ] as const;
    for (const [nodeId, host, zone] of zones) {
      const address = { host, port: 8_081 };
      const node = { nodeId, address, incarnation: 1_767_225_600_000, metadata: { zone } };
      await nodes.make(nodeId, { hosts: server.url }).register(node);
    }
    for (const args of [
      ['get', '--prefix', '/actor/shop/'],
      ['get', '--prefix', '--keys-only', '/actor/'],
    ])
      expect(server.ctl(...args)).toBe(documentedOutput(`etcdctl ${args.join(' ')}`));
  });
});
