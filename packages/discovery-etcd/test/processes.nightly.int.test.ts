import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { EtcdServer, hasEtcd } from './etcd-server.int.ts';
import { clock, nodeOf, Nodes, time, Watcher } from './nodes.int.ts';

const script = fileURLToPath(new URL('child-node.mjs', import.meta.url));
const nodes = new Nodes();

class Child {
  readonly process: ChildProcess;
  members = '';

  constructor(nodeName: string, host: string) {
    this.process = fork(script, [nodeName, host], { execArgv: [] });
    this.process.on('message', (ids: readonly string[]) => void (this.members = ids.toSorted().join()));
  }

  async kill(): Promise<void> {
    if (this.process.exitCode !== null || this.process.signalCode !== null) return;
    this.process.kill('SIGKILL');
    await once(this.process, 'exit');
  }
}

describe.skipIf(!hasEtcd)('three processes', () => {
  let server: EtcdServer;
  let children: readonly Child[] = [];
  beforeEach(async () => void (server = await EtcdServer.start()));
  afterEach(async () => {
    await Promise.all(children.map((child) => child.kill()));
    await nodes.stop();
    await server.close();
  });

  test('three processes find each other, and a killed one is unlisted when its lease expires', async () => {
    children = ['a', 'b', 'c'].map((name) => new Child(name, server.url));
    await time.eventually(
      () => children.every(({ members }) => members === 'a,b,c'),
      'every node sees all three',
    );
    const watcher = new Watcher(nodes.make('observer', { hosts: server.url }));
    await watcher.waitFor('a,b,c');
    const killedMs = clock.monotonicMs();
    await children[2]?.kill();
    await watcher.waitFor('a,b');
    // The 3 s lease was renewed at most a second ago, and etcd checks for expired leases twice a second.
    expect(clock.monotonicMs() - killedMs).toBeGreaterThan(1_000);
    await time.eventually(
      () => children.slice(0, 2).every(({ members }) => members === 'a,b'),
      'the other nodes have removed the killed node',
    );
  });

  test('a process that was paused for longer than its lease registers again', async () => {
    const [child] = (children = [new Child('a', server.url)]);
    const watcher = new Watcher(nodes.make('observer', { hosts: server.url }));
    await watcher.waitFor('a');
    child?.process.kill('SIGSTOP');
    await watcher.waitFor('');
    child?.process.kill('SIGCONT');
    await watcher.waitFor('a');
  });

  test('stopping an old incarnation keeps the entry of its replacement', async () => {
    const old = await nodes.registered('a', { hosts: server.url });
    const newer = nodes.make('a', { hosts: server.url });
    await newer.register({ ...nodeOf('a', 9_090), incarnation: 2 });
    await old.stop();
    expect(await newer.discover()).toEqual([{ ...nodeOf('a', 9_090), incarnation: 2 }]);
  });
});
