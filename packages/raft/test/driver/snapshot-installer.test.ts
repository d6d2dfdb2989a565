import { ActorError, silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import type { InstallSnapshot } from '../../src/core/message.ts';
import type { Group } from '../../src/driver/group.ts';
import { SnapshotInstaller, type SnapshotInstallerOptions } from '../../src/driver/snapshot-installer.ts';

/** Creates a snapshot installer whose downloads stay pending until the test calls `end`. */
function createInstaller() {
  const simulation = new Simulation();
  const group = { number: 1, core: { id: 1 } };
  const downloads: { readonly from: string; readonly index: number; readonly end: () => void }[] = [];
  const arrived: InstallSnapshot[] = [];
  const linked = new Set(['a', 'b']);
  let from = '';
  const rpc = {
    call: (to: string) => Promise.resolve((from = to)),
    isLinked: (nodeId: string) => linked.has(nodeId),
  };
  const transfer = {
    download: async ({ index }: { readonly index: number }, fetch: () => Promise<unknown>) => {
      await fetch();
      await new Promise<void>((end) => downloads.push({ from, index, end }));
      return { index };
    },
  };
  const installs = new SnapshotInstaller({
    rpc,
    transfer,
    disk: { recordSnapshotResult: () => {} },
    logger: silentLogger,
    runtime: simulation.runtime('c'),
    onDownloaded: (_: unknown, message: InstallSnapshot) => void arrived.push(message),
  } as unknown as SnapshotInstallerOptions);
  const take = async (leader: string, term: number, index: number): Promise<void> => {
    const snapshot = { index, term: 1, configuration: {} };
    const message = {
      kind: 'install-snapshot',
      from: leader === 'a' ? 2 : 3,
      to: 1,
      term,
      session: term,
      snapshot,
    };
    installs.install(group as unknown as Group, message as unknown as InstallSnapshot, leader);
    await simulation.advance(1);
  };
  const sources = (): string[] => downloads.map((download) => `${download.from}${download.index}`);
  return { simulation, group, downloads, arrived, linked, installs, take, sources };
}

test('a snapshot download continues after a leader change, and the finished snapshot is acknowledged to the new leader', async () => {
  const { take, sources, downloads, arrived, simulation } = createInstaller();
  await take('a', 1, 7);
  await take('b', 2, 9);
  await take('a', 1, 8);
  expect(sources()).toEqual(['a7']);
  downloads[0]?.end();
  await simulation.advance(1);
  expect(arrived).toMatchObject([{ from: 3, term: 2, session: 2, snapshot: { index: 7 } }]);
  await take('b', 2, 9);
  expect(sources()).toEqual(['a7', 'b9']);
});

test.each(['is disconnected', 'is unresponsive'])(
  "a new leader's snapshot replaces a download whose source %s",
  async (how) => {
    const { take, sources, downloads, arrived, linked, simulation } = createInstaller();
    await take('a', 1, 7);
    if (how === 'is disconnected') linked.delete('a');
    else await simulation.advance(10_000);
    await take('b', 2, 7);
    expect(sources()).toEqual(['a7', 'b7']);
    downloads[0]?.end();
    await simulation.advance(1);
    expect(arrived).toEqual([]);
    downloads[1]?.end();
    await simulation.advance(1);
    expect(arrived).toHaveLength(1);
  },
);

test("a snapshot download is delivered to the node's new member id if the id changed during the download", async () => {
  const { take, group, downloads, arrived, simulation } = createInstaller();
  await take('a', 1, 7);
  group.core.id = 5;
  downloads[0]?.end();
  await simulation.advance(1);
  expect(arrived).toMatchObject([{ to: 5 }]);
});

test('stopping the installer waits for a running download to finish with the disk', async () => {
  const { take, installs, downloads, simulation } = createInstaller();
  await take('a', 1, 7);
  let hasStopped = false;
  void installs
    .stop(new ActorError('ACTOR_NODE_STOPPED', 'The node is stopping.'))
    .then(() => (hasStopped = true));
  await simulation.advance(1);
  expect(hasStopped).toBe(false);
  downloads[0]?.end();
  await simulation.advance(1);
  expect(hasStopped).toBe(true);
});
