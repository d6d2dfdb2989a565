// The conformance suite for Discovery. It covers both fixed lists and registries that fill over time, so many
// cases require an optional feature.

import { strict as assert } from 'node:assert';

import type { Discovery } from '../../plugin/discovery.ts';
import { formatAddress, type NodeAddress, type NodeId, type NodeInfo } from '../../runtime/node.ts';
import { type Case, type Passage, rejection } from '../case.ts';
import { BaseHarness, createCases, type CaseDefinition } from '../case-definition.ts';

/** The optional features of a discovery, beyond returning its configured nodes. */
export interface DiscoveryFeatures {
  /** A node that registers can be discovered by other nodes. */
  readonly shared: boolean;
  /** The discovery's backend can fail, and the fixture can simulate that. */
  readonly outages: boolean;
}

export interface DiscoveryFixture extends Passage {
  /** Creates the discovery of the given node on the fixture's backend, without starting it. */
  make(nodeId: NodeId): Discovery;
  /** The addresses that are discovered before any node has registered. */
  readonly listed: readonly NodeAddress[];
  /** Starts or ends an outage of the backend. Required for the `outages` feature. */
  setOutage?(isOut: boolean): void;
  /** Releases the fixture's resources. It is called after all its discoveries have been stopped. */
  close(): Promise<void>;
}

const nodeInfo = (nodeId: NodeId, port: number, zone = 'x'): NodeInfo => ({
  nodeId,
  address: { host: '10.0.0.1', port },
  incarnation: 1,
  metadata: { zone },
});
const sortedAddresses = (nodes: readonly NodeInfo[]): string[] =>
  nodes.map(({ address }) => formatAddress(address)).toSorted();
const sortedNodeIds = (nodes: readonly NodeInfo[] | undefined): (NodeId | undefined)[] | undefined =>
  nodes?.flatMap(({ nodeId }) => (nodeId === undefined ? [] : [nodeId])).toSorted();

class DiscoveryHarness extends BaseHarness<DiscoveryFixture> {
  readonly #discoveries: Discovery[] = [];
  readonly #watchLoops: Promise<void>[] = [];

  make(nodeId: NodeId): Discovery {
    const discovery = this.fixture.make(nodeId);
    this.#discoveries.push(discovery);
    return discovery;
  }

  async start(nodeId: NodeId): Promise<Discovery> {
    const discovery = this.make(nodeId);
    await this.settle(discovery.start());
    return discovery;
  }

  async discover(discovery: Discovery): Promise<readonly NodeInfo[]> {
    return this.settle(discovery.discover());
  }

  /** Starts a watch, and records each list that it yields and whether it has ended. */
  watch(
    discovery: Discovery,
    signal?: AbortSignal,
  ): { readonly seen: (readonly NodeInfo[])[]; hasEnded: boolean } {
    const watcher = { seen: [] as (readonly NodeInfo[])[], hasEnded: false };
    const follow = async (): Promise<void> => {
      for await (const nodes of discovery.watch(signal === undefined ? {} : { signal }))
        watcher.seen.push(nodes);
      watcher.hasEnded = true;
    };
    const following = follow();
    // `close` reports a failed watch later. This handler keeps the failure from being an unhandled rejection
    // until then.
    following.catch(() => {});
    this.#watchLoops.push(following);
    return watcher;
  }

  async close(): Promise<void> {
    for (const discovery of this.#discoveries) await this.settle(discovery.stop({ deadlineMs: 1_000 }));
    await this.settle(Promise.all(this.#watchLoops));
    await this.fixture.close();
  }
}

const discoveryCases: readonly CaseDefinition<DiscoveryHarness, keyof DiscoveryFeatures>[] = [
  {
    name: 'discover returns exactly the configured nodes before any node has registered',
    run: async (harness) => {
      const found = await harness.discover(await harness.start('a'));
      assert.deepEqual(sortedAddresses(found), harness.fixture.listed.map(formatAddress).toSorted());
    },
  },
  {
    name: 'the complete flag does not change when the discovery starts',
    run: async (harness) => {
      const a = harness.make('a');
      const before = a.complete;
      await harness.settle(a.start());
      assert.equal(a.complete, before);
    },
  },
  {
    name: 'discover returns a snapshot that later registrations do not modify',
    run: async (harness) => {
      const a = await harness.start('a');
      const first = await harness.discover(a);
      const copy = structuredClone(first);
      await harness.settle(a.register(nodeInfo('a', 1)));
      await harness.discover(a);
      assert.deepEqual(first, copy);
      await harness.settle(a.deregister('a'));
      assert.deepEqual(sortedAddresses(await harness.discover(a)), sortedAddresses(first));
    },
  },
  {
    name: 'discover rejects with the reason of an aborted signal',
    run: async (harness) => {
      const a = await harness.start('a');
      const reason = new RangeError('enough');
      const asked = rejection(a.discover({ signal: AbortSignal.abort(reason) }), 'discover');
      assert.equal(await harness.settle(asked), reason);
    },
  },
  {
    name: 'a watch yields the current nodes immediately and ends when its signal aborts',
    run: async (harness) => {
      const a = await harness.start('a');
      const controller = new AbortController();
      const watcher = harness.watch(a, controller.signal);
      await harness.eventually(() => watcher.seen.length === 1, 'the watch yields the current nodes');
      assert.deepEqual(
        sortedAddresses(watcher.seen[0] ?? []),
        harness.fixture.listed.map(formatAddress).toSorted(),
      );
      assert.equal(watcher.hasEnded, false);
      controller.abort();
      await harness.eventually(() => watcher.hasEnded, 'the watch ends');
    },
  },
  {
    name: 'a watch with an already aborted signal ends immediately',
    run: async (harness) => {
      const watcher = harness.watch(await harness.start('a'), AbortSignal.abort());
      await harness.eventually(() => watcher.hasEnded, 'the watch ends');
    },
  },
  {
    name: 'stop ends every watch',
    run: async (harness) => {
      const a = await harness.start('a');
      const watchers = [harness.watch(a), harness.watch(a)];
      await harness.eventually(
        () => watchers.every(({ seen }) => seen.length === 1),
        'the watch yields the current nodes',
      );
      await harness.settle(a.stop());
      await harness.eventually(() => watchers.every(({ hasEnded }) => hasEnded), 'both watches end');
    },
  },
  {
    name: 'deregistering a node that was never registered succeeds',
    run: async (harness) => {
      const a = await harness.start('a');
      await harness.settle(a.deregister('nobody'));
    },
  },
  {
    name: 'a discovery can be stopped twice, before start and during start',
    run: async (harness) => {
      const never = harness.make('never');
      await harness.settle(never.stop());
      const during = harness.make('during');
      const start = during.start().catch(() => {});
      await harness.settle(Promise.all([start, during.stop(), during.stop()]));
      await harness.settle(during[Symbol.asyncDispose]());
    },
  },
  {
    name: 'start rejects with the reason of an aborted signal',
    run: async (harness) => {
      const a = harness.make('a');
      const reason = new RangeError('the test aborted this call');
      const start = rejection(a.start({ signal: AbortSignal.abort(reason) }), 'start');
      assert.equal(await harness.settle(start), reason);
    },
  },
  {
    name: 'other nodes discover a registered node with all its fields until it deregisters',
    requires: 'shared',
    run: async (harness) => {
      const [a, b] = [await harness.start('a'), await harness.start('b')];
      await harness.settle(a.register(nodeInfo('a', 1)));
      const found = (await harness.discover(b)).find(({ nodeId }) => nodeId === 'a');
      assert.deepEqual(found, nodeInfo('a', 1));
      await harness.settle(a.deregister('a'));
      assert.deepEqual(sortedNodeIds(await harness.discover(b)), []);
    },
  },
  {
    name: 'registering a node again replaces its earlier registration',
    requires: 'shared',
    run: async (harness) => {
      const [a, b] = [await harness.start('a'), await harness.start('b')];
      await harness.settle(a.register(nodeInfo('a', 1)));
      await harness.settle(a.register({ ...nodeInfo('a', 2, 'y'), incarnation: 2 }));
      const found = (await harness.discover(b)).filter(({ nodeId }) => nodeId === 'a');
      assert.deepEqual(found, [{ ...nodeInfo('a', 2, 'y'), incarnation: 2 }]);
    },
  },
  {
    name: 'a watch reports each node that registers or deregisters',
    requires: 'shared',
    run: async (harness) => {
      const [a, b, c] = [await harness.start('a'), await harness.start('b'), await harness.start('c')];
      const watcher = harness.watch(c);
      const now = (): string => String(sortedNodeIds(watcher.seen.at(-1)));
      await harness.eventually(() => watcher.seen.length > 0, 'the watch yields the current nodes');
      await harness.settle(a.register(nodeInfo('a', 1)));
      await harness.eventually(() => now() === 'a', 'the watch reports a');
      await harness.settle(b.register(nodeInfo('b', 2)));
      await harness.eventually(() => now() === 'a,b', 'the watch reports b');
      await harness.settle(a.deregister('a'));
      await harness.eventually(() => now() === 'b', 'the watch drops a');
    },
  },
  {
    name: 'stopping a discovery gracefully removes its registration',
    requires: 'shared',
    run: async (harness) => {
      const [a, b] = [await harness.start('a'), await harness.start('b')];
      await harness.settle(a.register(nodeInfo('a', 1)));
      await harness.settle(a.stop());
      assert.deepEqual(sortedNodeIds(await harness.discover(b)), []);
    },
  },
  {
    name: 'discover rejects with ACTOR_DISCOVERY_UNAVAILABLE during an outage and recovers afterwards',
    requires: 'outages',
    run: async (harness) => {
      const a = await harness.start('a');
      harness.fixture.setOutage?.(true);
      await harness.assertFails(a.discover(), 'ACTOR_DISCOVERY_UNAVAILABLE', 'discover');
      harness.fixture.setOutage?.(false);
      const hasRecovered = async (): Promise<boolean> => {
        const found = await a.discover().catch(() => undefined);
        return (
          found !== undefined &&
          sortedAddresses(found).join() === harness.fixture.listed.map(formatAddress).toSorted().join()
        );
      };
      for (let attempts = 0; !(await harness.settle(hasRecovered())); attempts += 1) {
        assert.ok(attempts < 200, 'discover must succeed again after the outage');
        await harness.fixture.pass(100);
      }
    },
  },
  {
    name: 'a watch survives an outage of the discovery backend',
    requires: 'outages',
    run: async (harness) => {
      harness.fixture.setOutage?.(true);
      const a = await harness.start('a');
      const watcher = harness.watch(a);
      await harness.fixture.pass(200);
      assert.equal(watcher.hasEnded, false);
      harness.fixture.setOutage?.(false);
      await harness.eventually(() => watcher.seen.length > 0, 'the watch yields after the outage');
    },
  },
];

/**
 * Returns the conformance suite for `Discovery`.
 *
 * @example
 * const suite = discoverySuite(fixture).filter(({ requires }) => requires === undefined);
 * describe('discovery conformance', () => { for (const c of suite) test(c.name, () => c.run()); });
 */
export function discoverySuite(
  make: () => Promise<DiscoveryFixture>,
): readonly Case<keyof DiscoveryFeatures>[] {
  return createCases(discoveryCases, async () => new DiscoveryHarness(await make()));
}
