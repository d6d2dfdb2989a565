// Tests that rotate secrets and certificates in a running cluster of three nodes, over real sockets, while
// each node sends to all others.
import { actor, ask, protocol, silentLogger, systemRuntime, tell } from '@actor/core';
import { realTime } from '@actor/core/testkit';
import { gossip } from '@actor/gossip';
import { memoryStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';
import { expect, onTestFinished, test } from 'vitest';
import { Authority } from '../../../transport-tcp/test/certificates.ts';
import { type ClusterConfig, ClusterManager, type NodeChanges } from '../../src/index.ts';

const time = realTime(systemRuntime(), { withinMs: 30_000 });
const Sink = protocol('sink', {
  put: tell<{ from: string; number: number }>(),
  count: ask<string, number>(),
});
const Echo = protocol('echo', { echo: ask<number, number>() });
const echo = actor(Echo, { on: { echo: (_, number) => number } });
/**
 * An actor that counts the messages of each sender. A lost, duplicated or reordered message invalidates the
 * count.
 */
const sink = actor(Sink, {
  state: () => new Map<string, number>(),
  on: {
    put: ({ state }, { from, number }) =>
      void state.set(from, (state.get(from) ?? 0) === number ? number + 1 : -1),
    count: ({ state }, from) => state.get(from) ?? 0,
  },
});

type SecurityConfig = Pick<ClusterConfig, 'transport' | 'gossip'>;

function createNode(
  nodeName: string,
  securityConfig: SecurityConfig,
  first?: ClusterManager,
): ClusterManager {
  const node = new ClusterManager({
    clusterName: 'shop',
    nodeName,
    logger: silentLogger,
    ...securityConfig,
    consensus: raft({ storage: memoryStorage() }),
    bootstrapExpect: 3,
    joinAddresses: first ? [first.address] : [],
    // Long timeouts keep a busy test machine from expiring a lease or declaring a node dead.

    leaseMs: 30_000,
    suspectTimeoutMs: 30_000,
    askTimeoutMs: 30_000,
    retryDelayMs: 20,
    heartbeatIntervalMs: 200,
  });
  onTestFinished(() => node.stop({ deadlineMs: 500 }));
  return node;
}

/**
 * Starts three nodes under load and applies each step to one node at a time. Returns the nodes after checking
 * that every message arrived.
 */
async function rotate(
  securityConfig: (name: string) => SecurityConfig,
  steps: readonly ((name: string) => NodeChanges)[],
): Promise<readonly ClusterManager[]> {
  const nodes: ClusterManager[] = [];
  for (const name of 'abc') {
    const node = createNode(name, securityConfig(name), nodes[0]);
    node.registerActor(sink, { name: 'sink' });
    node.entities(echo, { shards: 6 });
    await node.start();
    nodes.push(node);
  }
  const isReady = (node: ClusterManager): boolean =>
    node.members().length === 3 && node.health().ready && node.inspect().shards[0]?.owned === 2;
  await time.eventually(() => nodes.every(isReady), 'the cluster is ready');
  const incarnations = nodes.map((node) => node.self().incarnation);

  let isDone = false;
  const flows = nodes.flatMap((from) => nodes.flatMap((to) => (from === to ? [] : { from, to, rounds: 0 })));
  const load = Promise.all(
    flows.map(async (flow) => {
      const from = flow.from.self().nodeId;
      const ref = flow.from.ref(Sink, `${flow.to.address}/sink`);
      for (let number = 0; !isDone; flow.rounds += 1) {
        for (const end = number + 100; number < end; number += 1)
          expect(ref.tell.put({ from, number })).toBe('accepted');
        const entity = flow.from.entities(Echo).get(`${flow.rounds % 12}`);
        expect(await Promise.all([ref.ask.count(from), entity.ask.echo(number)])).toEqual([number, number]);
      }
    }),
  );
  const waitForTraffic = async (): Promise<void> => {
    const due = flows.map(({ rounds }) => rounds + 3);
    await Promise.race([
      load,
      time.eventually(() => flows.every(({ rounds }, at) => rounds >= (due[at] ?? 0)), 'messages flow'),
    ]);
  };
  try {
    await waitForTraffic();
    for (const step of steps)
      for (const node of nodes) {
        node.reconfigure(step(node.self().nodeId));
        await waitForTraffic();
      }
  } finally {
    isDone = true;
  }
  await load;
  for (const node of nodes) {
    expect(node.system.stats()).toMatchObject({ deadLettered: 0, reportedUnknown: 0 });
    // Every link has reconnected, so none still uses the removed credentials.
    expect(node.inspect().links.map(({ reconnects }) => reconnects > 0)).toEqual([true, true]);
  }
  expect(nodes.map((node) => node.self().incarnation)).toEqual(incarnations);
  return nodes;
}

async function expectOnlyNewCredentials(
  [first]: readonly ClusterManager[],
  accepted: SecurityConfig,
  refused: SecurityConfig,
): Promise<void> {
  await expect(createNode('d', refused, first).start()).rejects.toMatchObject({
    code: 'ACTOR_UNAUTHENTICATED',
  });
  const newcomer = createNode('d', accepted, first);
  await newcomer.start();
  await time.eventually(() => newcomer.members().length === 4, 'the newcomer is a member');
}

test('the secrets of the transport and of gossip can be rotated under load without losing a message', async () => {
  const [old, next] = ['the old secret of all nodes', 'the next secret of all nodes'];
  const securityConfig = (secret: string): SecurityConfig => ({
    transport: tcp({ secret }),
    gossip: gossip({ udp: [`${secret}, for gossip`] }),
  });
  const step = (secret: readonly string[]) => () => ({
    transport: { secret },
    gossip: { udp: secret.map((one) => `${one}, for gossip`) },
  });
  const nodes = await rotate(() => securityConfig(old), [step([old, next]), step([next, old]), step([next])]);
  await expectOnlyNewCredentials(nodes, securityConfig(next), securityConfig(old));
});

test('certificates and their CA can be rotated under load without losing a message', async () => {
  const [old, next] = [new Authority(), new Authority()];
  const both = [old.ca, next.ca];
  const step = (authority: Authority, ca: readonly string[]) => (name: string) => ({
    transport: { tls: { ...authority.vouchFor('shop', name), ca } },
  });
  const securityConfig = (authority: Authority, name: string): SecurityConfig => ({
    transport: tcp({
      tls: { ...authority.vouchFor('shop', name), ca: authority === old && name !== 'd' ? old.ca : both },
    }),
  });
  const nodes = await rotate(
    (name) => securityConfig(old, name),
    [step(old, both), step(next, both), step(next, [next.ca])],
  );
  await expectOnlyNewCredentials(nodes, securityConfig(next, 'd'), securityConfig(old, 'd'));
});
