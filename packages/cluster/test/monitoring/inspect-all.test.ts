import { actor, ask, protocol } from '@actor/core';
import type { PeerIdentity } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { ClusterInspection, Inspection } from '../../src/index.ts';
import { encodeFrame } from '../../src/codec/message-frame.ts';
import { Inspector } from '../../src/operations/monitoring/inspector.ts';
import { inspectionProtocol } from '../../src/operations/monitoring/inspector-message.ts';
import { fakeChannel } from '../fake-channel.ts';
import { World } from '../world.ts';

const Slow = protocol('slow', { wait: ask<void, void>() });

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const inspectAllFrom = (name: string): Promise<ClusterInspection> =>
  world.simulation.settle(world.node(name).inspectAll());
const nodeIds = ({ nodes }: ClusterInspection): string => nodes.map(({ nodeId }) => nodeId).join('');

describe('inspectAll', () => {
  test('inspectAll() returns the inspection of every node', async () => {
    await world.of('abc');
    const inspection = await inspectAllFrom('b');
    expect(inspection).toMatchObject({ clusterName: 'test', by: 'b', missing: [] });
    expect(nodeIds(inspection)).toBe('abc');
    for (const node of inspection.nodes) {
      expect(node).toMatchObject({ status: 'running', health: { ready: true } });
      expect(node.members.map(({ nodeId }) => nodeId)).toEqual(['a', 'b', 'c']);
    }
  });

  test('concurrent calls of inspectAll() share one request to each node', async () => {
    await world.of('ab');
    const node = world.node('a');
    const inspections = Array.from({ length: 10 }, () => node.inspectAll());
    expect(new Set(inspections).size).toBe(1);
    await world.simulation.settle(Promise.all(inspections));
    expect(node.inspectAll()).not.toBe(inspections[0]);
  });

  test('inspectAll() lists an unreachable node as missing until the node rejoins', async () => {
    await world.of('abc');
    world.network.isolate('c');
    const startMs = world.simulation.nowMs;
    const silent = await inspectAllFrom('a');
    expect(world.simulation.nowMs - startMs).toBeLessThan(2_100);
    expect(nodeIds(silent)).toBe('ab');
    expect(silent.missing).toEqual([{ nodeId: 'c', kind: 'silent', why: 'no reply within 2 seconds' }]);
    await world.waitForEvent('a', 'dead c');
    await world.simulation.advance(180_000);
    expect((await inspectAllFrom('a')).missing).toEqual([
      { nodeId: 'c', kind: 'lost', why: 'lost 3 minutes ago' },
    ]);
    expect((await inspectAllFrom('c')).missing.map(({ nodeId }) => nodeId)).toEqual(['a', 'b']);
    world.network.heal();
    await world.agree('abc');
    expect(await inspectAllFrom('a')).toMatchObject({ missing: [] });
  });

  test('inspectAll() answers without a leader, and lists Raft voters that are down as missing', async () => {
    const own = Object.fromEntries([...'abc'].map((name) => [name, world.withRaft(name)]));
    const nodes = await world.of('abc', {}, own);
    const hasThreeVoters = (): boolean =>
      nodes.every((node) => node.inspect().groups[0]?.voters.length === 3);
    await world.simulation.runUntil(hasThreeVoters, { what: 'all three nodes are voters' });
    for (const name of 'abc') world.crash(name);
    await world.start('a', world.withRaft('a'));
    await world.simulation.advance(10_000);
    const { missing, nodes: left } = await inspectAllFrom('a');
    expect(left).toMatchObject([{ nodeId: 'a', leader: undefined, health: { ready: false } }]);
    const why = 'it is a voter, but is not currently a member';
    expect(missing).toEqual([
      { nodeId: 'b', kind: 'silent', why },
      { nodeId: 'c', kind: 'silent', why },
    ]);
  });

  test('inspectAll() includes a node that is stopping, and resolves when its own node stops', async () => {
    const [a, b] = await world.of('ab');
    const slow = actor(Slow, {
      on: { wait: () => new Promise((resolve) => void world.simulation.after(1_000, () => resolve())) },
    });
    const waiting = b?.registerActor(slow, { name: 'slow' }).ask.wait();
    const stopping = b?.stop();
    await world.simulation.advance(10);
    expect((await inspectAllFrom('a')).nodes).toMatchObject([{ status: 'running' }, { status: 'leaving' }]);
    expect(nodeIds(await inspectAllFrom('b'))).toContain('b');
    await world.simulation.settle(Promise.all([waiting, stopping]));
    expect(nodeIds(await inspectAllFrom('b'))).toBe('b');
    const last = a?.inspectAll();
    await world.simulation.settle(Promise.all([a?.stop(), last]));
    expect(await last).toMatchObject({ by: 'a', nodes: [{ nodeId: 'a' }] });
  });

  test('inspectAll() returns the local node before start()', async () => {
    world.make('a');
    expect(await inspectAllFrom('a')).toMatchObject({ nodes: [{ status: 'initializing' }], missing: [] });
  });
});

describe('Inspector', () => {
  const peer: PeerIdentity = { nodeId: 'b', incarnation: 1, address: { host: 'b', port: 1 } };
  const member = { ...peer, version: 1, status: 'alive', metadata: {} } as const;

  /** Creates an inspector whose channel the test controls. */
  function createInspector(
    inspect: () => Inspection = () => world.make('a').inspect(),
    frameMaxBytes = 1_000_000,
  ) {
    const simulation = new Simulation({ seed: 1 });
    const channel = fakeChannel(inspectionProtocol, frameMaxBytes);
    const runtime = simulation.runtime('a');
    const currentMembers = [member];
    const members = () => [...currentMembers];
    const inspector = new Inspector({
      ...channel.context,
      nodeId: 'a',
      runtime,
      members,
      inspect,
      isRefused: () => false,
    });
    return { ...channel, inspector, simulation, currentMembers };
  }

  test('an inspector sends no request to a peer that is disconnected', async () => {
    const { inspector, sent, simulation } = createInspector();
    const { missing } = await simulation.settle(inspector.collect());
    expect(missing).toEqual([{ nodeId: 'b', kind: 'silent', why: 'not connected' }]);
    expect(sent).toEqual([]);
  });

  test('an inspector ignores malformed frames of both forms', async () => {
    const { inspector, introduce, sent, simulation, receiveFrame } = createInspector();
    introduce('b');
    const collecting = inspector.collect();
    const id = sent[0]?.message.id;
    for (const text of [
      '',
      '{',
      '7',
      'null',
      '{"answers":1}',
      '{"answers":1,"node":{"nodeId":"b"}}',
      '{"ask":"1"}',
    ])
      receiveFrame('b', Buffer.from(text.replace('1', `${id}`)));
    for (const message of [{ id }, { id, reply: { nodeId: 'b' } }, { id: '1', request: 1 }])
      receiveFrame('b', encodeFrame(message));
    expect(await simulation.settle(collecting)).toMatchObject({ nodes: [], missing: [{ nodeId: 'b' }] });
    expect(sent).toHaveLength(1);
  });

  test('a member that leaves during an inspection is not reported as missing', async () => {
    const { inspector, introduce, simulation, currentMembers } = createInspector();
    introduce('b');
    const collecting = inspector.collect();
    currentMembers.pop();
    expect(await simulation.settle(collecting)).toEqual({ nodes: [], missing: [] });
  });

  test('an inspector reuses one local inspection for a burst of requests, and refreshes it later', async () => {
    let inspections = 0;
    const own = world.make('a').inspect();
    const { sent, simulation, receive } = createInspector(() => ({
      ...own,
      uptimeMs: (inspections += 1),
    }));
    for (let id = 1; id <= 50; id += 1) receive('b', { id, request: 100_000 });
    expect(sent).toHaveLength(50);
    expect(inspections).toBe(1);
    await simulation.advance(1_000);
    receive('b', { id: 51, request: 100_000 });
    expect(inspections).toBe(2);
  });

  test('an inspector truncates its lists to fit the requested size and the frame limit', () => {
    const run = { actor: 'x'.repeat(5_000), message: 'é'.repeat(5_000), forMs: 1 };
    const own = { ...world.make('a').inspect(), longRuns: Array.from({ length: 100 }, () => run) };
    for (const [maxBytes, frameMaxBytes, expected] of [
      [50_000, 1_000_000, 50_000],
      [1_000_000, 20_000, 20_000],
      [0, 1_000_000, 4_096],
    ] as const) {
      const { sent, receive } = createInspector(() => own, frameMaxBytes);
      receive('b', { id: 1, request: maxBytes });
      const { frame, message } = sent[0] ?? expect.unreachable();
      expect(frame.length).toBeLessThanOrEqual(expected);
      const node = 'reply' in message ? message.reply : expect.unreachable();
      expect(node.isShortened).toBe(true);
      expect(node.longRuns.length).toBeGreaterThan(0);
    }
  });
});
