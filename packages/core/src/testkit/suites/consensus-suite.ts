// The conformance suite for Consensus. It has cases for every implementation, and cases for those that
// provide a total order.

import { strict as assert } from 'node:assert';

import { isActorError, type ActorErrorCode } from '../../errors.ts';
import type { Consensus, ReadLevel } from '../../plugin/consensus.ts';
import type { NodeId } from '../../runtime/node.ts';
import * as rules from '../../options/rules.ts';
import { OptionTable } from '../../options/table.ts';
import { type Case, type Passage, rejection } from '../case.ts';
import { Chronicle } from '../chronicle.ts';
import { assertRejected, decodeUtf8, encodeUtf8 } from './storage-harness.ts';
import { SelfStoringMachine } from './self-storing-machine.ts';
import { BaseHarness, createCases, type CaseDefinition } from '../case-definition.ts';

/** The optional features of a consensus implementation or its fixture. */
export interface ConsensusFeatures {
  /** The implementation has `order: 'total'`, an elected leader and an agreed membership. */
  readonly total: boolean;
  /** The implementation has a total order, and the fixture can crash a node. */
  readonly crashes: boolean;
  /** The implementation supports additional replication groups through its `replicate` method. */
  readonly groups: boolean;
  /**
   * The implementation supports client sessions, which deduplicate proposals, through its `openSession`
   * method.
   */
  readonly sessions: boolean;
}

export interface ConsensusSuiteOptions {
  /**
   * Set to false for a consensus that needs no quorum of its nodes, such as one backed by a database. A
   * single surviving node must then keep working.
   * @defaultValue true
   */
  readonly needsMajority?: boolean | undefined;
}

const suiteOptions = new OptionTable<ConsensusSuiteOptions>({
  needsMajority: { rule: rules.flag, default: true },
});

export interface ConsensusFixture extends Passage {
  /**
   * Creates a consensus on a new node, without starting it. All nodes of a fixture can discover each other,
   * and two are enough to bootstrap. `machine` is the replicated state machine.
   */
  make(nodeId: NodeId, machine: Chronicle): Promise<Consensus>;
  /** Kills the node's process immediately. Required for the `crashes` feature. */
  crash?(nodeId: NodeId): void;
  /** Releases the fixture's resources. It is called after all running nodes have been stopped. */
  close(): Promise<void>;
}

const readLevels: readonly ReadLevel[] = ['linearizable', 'lease', 'stale'];

/** Creates and tracks the nodes of one case. */
class ConsensusHarness extends BaseHarness<ConsensusFixture> {
  readonly stateMachinesByNode = new Map<NodeId, Chronicle>();
  readonly #nodes = new Map<NodeId, Consensus>();

  async make(nodeId: NodeId): Promise<Consensus> {
    const machine = new Chronicle();
    const consensus = await this.settle(this.fixture.make(nodeId, machine));
    this.stateMachinesByNode.set(nodeId, machine);
    this.#nodes.set(nodeId, consensus);
    return consensus;
  }

  async start<Ids extends readonly NodeId[]>(...nodeIds: Ids): Promise<{ [At in keyof Ids]: Consensus }> {
    const made: Consensus[] = [];
    for (const nodeId of nodeIds) made.push(await this.make(nodeId));
    await this.settle(Promise.all(made.map((consensus) => consensus.start())));
    return made as { [At in keyof Ids]: Consensus };
  }

  /** Starts three nodes, waits for a leader, and returns the nodes with the leader first. */
  async startThreeNodes(): Promise<readonly [Consensus, Consensus, Consensus]> {
    const nodes = await this.start('a', 'b', 'c');
    const leader = (): Consensus | undefined => nodes.find((node) => node.status() === 'leader');
    const isKnown = (): boolean => new Set(nodes.map((node) => node.leader())).size === 1;
    await this.eventually(() => leader() !== undefined && isKnown(), 'all nodes agree on a leader');
    return nodes.sort((one) => (one.status() === 'leader' ? -1 : 1));
  }

  crash(consensus: Consensus): void {
    for (const [nodeId, node] of this.#nodes) {
      if (node !== consensus) continue;
      this.#nodes.delete(nodeId);
      this.fixture.crash?.(nodeId);
    }
  }

  /** Proposes an entry and returns the state machine's result. */
  async propose(node: Pick<Consensus, 'propose'>, line: string): Promise<string> {
    const receipt = await this.settle(node.propose(encodeUtf8(line)));
    assert.ok(receipt.kind === 'committed', 'a consensus with total order must return a committed receipt');
    return decodeUtf8(receipt.result);
  }

  async read(node: Pick<Consensus, 'read'>, level?: ReadLevel): Promise<string> {
    return decodeUtf8(await this.settle(node.read({ level })));
  }

  async assertRejects(promise: Promise<unknown>, code: ActorErrorCode): Promise<void> {
    await this.settle(assertRejected(promise, code));
  }

  async close(): Promise<void> {
    const stops = [...this.#nodes.values()].map((consensus) => consensus.stop({ deadlineMs: 100 }));
    await this.settle(Promise.all(stops));
    await this.fixture.close();
  }
}

type ConsensusCase = CaseDefinition<ConsensusHarness, keyof ConsensusFeatures>;

const lifecycleCases: readonly ConsensusCase[] = [
  {
    name: 'before start, propose and read reject with ACTOR_NODE_NOT_STARTED and there is no leader',
    run: async (harness) => {
      const consensus = await harness.make('a');
      await harness.assertRejects(
        consensus.propose(encodeUtf8('one'), { key: 'k' }),
        'ACTOR_NODE_NOT_STARTED',
      );
      await harness.assertRejects(consensus.read(), 'ACTOR_NODE_NOT_STARTED');
      assert.equal(consensus.status(), 'follower');
      assert.equal(consensus.leader(), undefined);
    },
  },
  {
    name: 'after stop, calls reject with ACTOR_NODE_STOPPED, the status is stopped and the event stream ends',
    run: async (harness) => {
      const [consensus] = await harness.start('a');
      const events = consensus.events();
      await harness.settle(Promise.all([consensus.stop(), consensus.stop()]));
      await harness.assertRejects(consensus.propose(encodeUtf8('one'), { key: 'k' }), 'ACTOR_NODE_STOPPED');
      await harness.assertRejects(consensus.read(), 'ACTOR_NODE_STOPPED');
      await harness.assertRejects(consensus.start(), 'ACTOR_NODE_STOPPED');
      assert.deepEqual([consensus.status(), consensus.leader()], ['stopped', undefined]);
      const seen = await harness.settle(collectEvents(events));
      assert.deepEqual(seen.at(-1), { kind: 'status-changed', status: 'stopped' });
    },
  },
  {
    name: 'stopping a consensus before or during its start leaves it stopped',
    run: async (harness) => {
      const [early, late] = [await harness.make('a'), await harness.make('b')];
      await harness.settle(early.stop());
      await harness.assertRejects(early.start(), 'ACTOR_NODE_STOPPED');
      const start = late.start().catch(() => {});
      await harness.settle(late.stop());
      await harness.settle(start);
      assert.deepEqual([early.status(), late.status()], ['stopped', 'stopped']);
    },
  },
  {
    name: 'a read at an unsupported consistency level is rejected instead of downgraded',
    run: async (harness) => {
      const [consensus] = await harness.start('a');
      const missing = readLevels.filter((level) => !consensus.guarantees.reads.includes(level));
      for (const level of missing)
        await harness.assertRejects(consensus.read({ level }), 'ACTOR_CONFIG_INVALID');
      assert.ok(missing.length < readLevels.length, 'at least one read level must be supported');
    },
  },
  {
    name: 'propose and read reject with the reason of an aborted signal',
    run: async (harness) => {
      const [consensus] = await harness.start('a');
      const signal = AbortSignal.abort('enough');
      const calls = [consensus.propose(encodeUtf8('one'), { key: 'k', signal }), consensus.read({ signal })];
      const reasons = Promise.all(calls.map((call) => rejection(call, 'the call')));
      assert.deepEqual(await harness.settle(reasons), ['enough', 'enough']);
    },
  },
];

const totalOrderCases: readonly ConsensusCase[] = [
  {
    name: 'all nodes apply concurrent proposals exactly once and in the same order',
    requires: 'total',
    run: async (harness) => {
      const nodes = await harness.startThreeNodes();
      const lines = Array.from({ length: 30 }, (_, at) => String(at));
      const proposals = lines.map((line, at) => (nodes[at % 3] ?? nodes[0]).propose(encodeUtf8(line)));
      const receipts = await harness.settle(Promise.all(proposals));
      const machines = [...harness.stateMachinesByNode.values()];
      await harness.eventually(
        () => machines.every((machine) => machine.lines.length === 30),
        'every node has applied all entries',
      );
      const [first, ...others] = machines;
      for (const { lines: same, places } of others) {
        assert.deepEqual(same, first?.lines);
        assert.deepEqual(places, first?.places);
      }
      for (const [at, receipt] of receipts.entries()) {
        assert.ok(receipt.kind === 'committed');
        const position = Number(decodeUtf8(receipt.result)) - 1;
        assert.equal(first?.lines[position], lines[at]);
        assert.deepEqual(first?.places[position], { index: receipt.index, term: receipt.term });
      }
    },
  },
  {
    name: 'a linearizable read on any node sees every write that was acknowledged before it',
    requires: 'total',
    run: async (harness) => {
      const nodes = await harness.startThreeNodes();
      for (const [at, node] of [...nodes, ...nodes].entries()) {
        assert.equal(await harness.propose(node, String(at)), String(at + 1));
        for (const reader of nodes) assert.ok((await harness.read(reader)).endsWith(String(at)));
      }
    },
  },
  {
    name: 'nodes() lists every participating node with its own address',
    requires: 'total',
    run: async (harness) => {
      const nodes = await harness.startThreeNodes();
      const names = (node: Consensus): string =>
        node
          .nodes()
          .map(({ nodeId }) => nodeId)
          .join(' ');
      await harness.eventually(
        () => nodes.every((node) => names(node) === 'a b c'),
        'every node lists three members',
      );
      const addresses = new Set(nodes[0].nodes().map(({ address }) => `${address.host}:${address.port}`));
      assert.equal(addresses.size, 3);
    },
  },
  {
    name: 'a node that joins later receives earlier entries, and a removed node is no longer a member',
    requires: 'total',
    run: async (harness) => {
      const [leader] = await harness.startThreeNodes();
      await harness.propose(leader, 'one');
      const [late] = await harness.start('d');
      const isMember = (): boolean => leader.nodes().some(({ nodeId }) => nodeId === 'd');
      await harness.eventually(isMember, 'd is a member');
      assert.equal(await harness.read(late), 'one');
      await harness.settle(leader.removeNode('d'));
      assert.ok(!isMember());
      await harness.propose(leader, 'two');
    },
  },
  {
    name: 'after the leader crashes, the other nodes elect a new one and keep every acknowledged entry',
    requires: 'crashes',
    run: async (harness) => {
      const [leader, ...others] = await harness.startThreeNodes();
      const lost = leader.leader();
      const events = others[0].events();
      await harness.propose(others[0], 'one');
      harness.crash(leader);
      const isNew = (node: Consensus): boolean => ![undefined, lost].includes(node.leader());
      await harness.eventually(() => others.every(isNew), 'a new leader is elected');
      await harness.propose(others[1], 'two');
      assert.equal(await harness.read(others[0]), 'one two');
      await harness.settle(others[0].stop());
      const leaders = (await harness.settle(collectEvents(events))).filter(
        ({ kind }) => kind === 'leader-changed',
      );
      assert.ok(leaders.length > 0, 'a leader-changed event must be emitted');
    },
  },
  {
    name: 'a session command is applied once, even if it is sent through several nodes',
    requires: 'sessions',
    run: async (harness) => {
      const nodes = await harness.startThreeNodes();
      const id = await harness.settle(
        nodes[1].openSession?.() ?? Promise.reject(new Error('the consensus does not implement openSession')),
      );
      for (const node of [...nodes, ...nodes]) {
        const receipt = await harness.settle(node.propose(encodeUtf8('one'), { session: { id, serial: 1 } }));
        assert.ok(receipt.kind === 'committed' && decodeUtf8(receipt.result) === '1');
      }
      assert.equal(await harness.read(nodes[2]), 'one');
    },
  },
  {
    name: 'replication groups with different names have independent logs',
    requires: 'groups',
    run: async (harness) => {
      const nodes = await harness.startThreeNodes();
      for (const name of ['orders', 'carts']) {
        const replicating = nodes.map((node) => node.replicate?.(name, new Chronicle()) ?? Promise.reject());
        const groups = await harness.settle(Promise.all(replicating));
        for (const group of groups) await harness.propose(group, name);
        for (const group of groups) assert.equal(await harness.read(group), `${name} ${name} ${name}`);
      }
      assert.equal(await harness.read(nodes[0]), '');
    },
  },
  {
    name: "a consensus that supports a machine's own storage commits it when it is full",
    requires: 'groups',
    run: async (harness) => {
      const nodes = await harness.startThreeNodes();
      if (nodes[0].supportsMachineStorage !== true) return;
      let commits = 0;
      const disk = { read: async () => undefined, write: async () => void (commits += 1) };
      const replicating = nodes.map(
        (node) =>
          node.replicate?.('orders', new SelfStoringMachine(new Chronicle(), disk, 1)) ?? Promise.reject(),
      );
      const groups = await harness.settle(Promise.all(replicating));
      for (const group of groups) await harness.propose(group, 'one');
      for (const group of groups) assert.equal(await harness.read(group), 'one one one');
      await harness.eventually(() => commits >= 9, 'every node has committed every entry');
    },
  },
];

const quorumLossCase: ConsensusCase = {
  name: 'without a quorum, proposals and default reads reject, and a stale read returns only the committed entries',
  requires: 'crashes',
  run: async (harness) => {
    const [leader, ...others] = await harness.startThreeNodes();
    await harness.propose(leader, 'one');
    for (const other of others) harness.crash(other);
    const proposal = leader.propose(encodeUtf8('two'), { timeoutMs: 2_000 });
    const error = await harness.settle(rejection(proposal, 'a proposal without a quorum'));
    assert.ok(isActorError(error) && error.outcome === 'unknown', String(error));
    await harness.eventually(() => leader.leader() === undefined, 'the leader has stepped down');
    await harness.assertRejects(leader.propose(encodeUtf8('three'), { timeoutMs: 500 }), 'ACTOR_NO_QUORUM');
    await harness.assertRejects(leader.read({ timeoutMs: 500 }), 'ACTOR_NO_QUORUM');
    assert.equal(await harness.read(leader, 'stale'), 'one');
  },
};

const singleSurvivorCase: ConsensusCase = {
  name: 'the last surviving node of three keeps working alone',
  requires: 'crashes',
  run: async (harness) => {
    const [leader, ...others] = await harness.startThreeNodes();
    await harness.propose(leader, 'one');
    for (const lost of [leader, others[0]]) harness.crash(lost);
    const [, last] = others;
    await harness.eventually(() => last.status() === 'leader', 'the surviving node is the leader');
    assert.equal(await harness.propose(last, 'two'), '2');
    assert.equal(await harness.read(last), 'one two');
  },
};

async function collectEvents<T>(events: AsyncIterable<T>): Promise<readonly T[]> {
  const seen: T[] = [];
  for await (const event of events) seen.push(event);
  return seen;
}

/**
 * Returns the conformance suite for `Consensus`. `make` must return a fixture whose nodes can reach each
 * other but not the nodes of other fixtures.
 *
 * @example
 * const can: readonly (string | undefined)[] = [undefined, 'total', 'crashes'];
 * const suite = consensusSuite(fixture).filter(({ requires }) => can.includes(requires));
 * describe('consensus conformance', () => { for (const c of suite) test(c.name, () => c.run()); });
 */
export function consensusSuite(
  make: () => Promise<ConsensusFixture>,
  options: ConsensusSuiteOptions = {},
): readonly Case<keyof ConsensusFeatures>[] {
  const { needsMajority } = suiteOptions.read(options);
  const definitions = [
    ...lifecycleCases,
    ...totalOrderCases,
    needsMajority ? quorumLossCase : singleSurvivorCase,
  ];
  return createCases(definitions, async () => new ConsensusHarness(await make()));
}
