// Checks what addNode() and removeNode() of a basic consensus hear while nodes join, stop, crash, restart and are
// partitioned. With odd seeds, these methods also throw, reject, hang or take a while.

import { basicConsensus, pause, type PluginContext } from '@actor/core/plugin';
import type { RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { seeds } from '../../../testkit/test/seeds.ts';
import type { ClusterEvent } from '../../src/index.ts';
import { World } from '../world.ts';
import { Table, TableConsensus } from './table-consensus.ts';

const names = [...'abcde'];
/** Long enough for the timeout of a call that hangs, and for the next attempt. */
const recoveryMs = 40_000;

/** What has really happened in the cluster. */
interface Truth {
  /** The nodes that have begun a graceful stop at any time. */
  readonly stopped: Set<string>;
  readonly violations: string[];
  isFlaky: boolean;
}

class CheckedConsensus extends TableConsensus {
  /** The last change of each member that took effect. */
  readonly applied = new Map<string, string>();
  readonly #busy = new Set<string>();
  readonly #truth: Truth;
  readonly #random: RandomStream;

  constructor(context: PluginContext, truth: Truth, random: RandomStream) {
    super(new Table(), context);
    this.#truth = truth;
    this.#random = random;
  }

  override addNode(nodeId: string, address: string): unknown {
    this.#check(address === `${nodeId}.test:1`, `added ${nodeId} at ${address}`);
    return this.#change('add', nodeId);
  }

  override removeNode(nodeId: string): unknown {
    this.#check(this.#truth.stopped.has(nodeId), `removed ${nodeId}, which never stopped`);
    return this.#change('remove', nodeId);
  }

  #change(change: string, nodeId: string): unknown {
    this.#check(nodeId !== this.context.nodeId, 'heard of itself');
    this.#check(this.calls[0] === 'start' && !this.calls.includes('stop'), 'was called while not running');
    this.#check(!this.#busy.has(nodeId), `has overlapping calls for ${nodeId}`);
    this.calls.push(`${change} ${nodeId}`);
    const fate = this.#truth.isFlaky
      ? this.#random.pick(['throw', 'reject', 'hang', 'slow', 'slow', 'ok'])
      : 'ok';
    if (fate === 'ok') return this.applied.set(nodeId, change);
    if (fate === 'throw') throw new Error(fate);
    if (fate === 'hang') return new Promise(() => {});
    this.#busy.add(nodeId);
    return pause(this.context.runtime, this.#random.below(5_000)).then(() => {
      this.#busy.delete(nodeId);
      if (fate === 'reject') throw new Error(fate);
      return this.applied.set(nodeId, change);
    });
  }

  #check(holds: boolean, violation: string): void {
    if (!holds) this.#truth.violations.push(`${this.context.nodeId} ${violation}`);
  }
}

/** The model: the changes of other members that a process has seen. A lost member calls for nothing. */
function changesSeenBy(self: string, events: readonly ClusterEvent[]): (readonly [string, string])[] {
  const changes: Record<string, string> = {
    'member-up': 'add',
    'member-left': 'remove',
    'member-dead': 'lose',
  };
  return events.flatMap((event) => {
    const change = changes[event.kind];
    return change !== undefined && 'member' in event && event.member.nodeId !== self
      ? [[event.member.nodeId, change] as const]
      : [];
  });
}

test.each(seeds({ first: 1, count: 60, always: 2 }))(
  'each node hears of joins and graceful stops, seed %i',
  async (seed) => {
    const world = new World(seed);
    const { simulation, network } = world;
    const random = simulation.random('steps');
    const isFlaky = seed % 2 === 1;
    const truth: Truth = { stopped: new Set(), violations: [], isFlaky };
    const running = new Map<string, CheckedConsensus>();
    const start = (name: string) =>
      world.start(name, {
        joinAddresses: names.map((other) => `${other}.test:1`),
        consensus: basicConsensus((context) => {
          const plugin = new CheckedConsensus(
            context,
            truth,
            simulation.random(`${name}/${simulation.nowMs}`),
          );
          running.set(name, plugin);
          return plugin;
        }),
      });
    const stop = async (name: string): Promise<void> => {
      truth.stopped.add(name);
      await simulation.settle(world.node(name).stop());
      expect(running.get(name)?.calls.filter((call) => !call.includes(' '))).toEqual(['start', 'stop']);
      running.delete(name);
    };

    for (const name of names.slice(0, 3)) await start(name);
    for (let step = 0; step < 25; step += 1) {
      const [name, action] = [random.pick(names), random.pick(['stop', 'crash', 'partition', 'heal'])];
      if (!running.has(name)) await start(name);
      // The node "a" never stops gracefully, so no node may ever remove it.
      else if (action === 'stop' && name !== 'a') await stop(name);
      else if (action === 'partition') network.halves(names);
      else if (action === 'heal') network.heal();
      else {
        world.crash(name);
        running.delete(name);
      }
      await simulation.advance(random.pick([0, 50, 1_000, 10_000]));
    }
    network.heal();
    truth.isFlaky = false;
    for (const name of 'abc') if (!running.has(name)) await start(name);
    await world.agree([...running.keys()].sort().join(''));
    await simulation.advance(recoveryMs);
    await world.agree([...running.keys()].sort().join(''));
    await stop('b');
    await simulation.advance(5_000);

    for (const [name, { applied, calls }] of running) {
      for (const other of running.keys()) if (other !== name) expect(applied.get(other)).toBe('add');
      expect(applied.get('b')).toBe('remove');
      const seen = changesSeenBy(name, world.seat(name).events);
      for (const [other, last] of new Map(seen)) if (last !== 'lose') expect(applied.get(other)).toBe(last);
      // A plugin that replies at once hears of each change once. Only the order for one member is specified.
      for (const other of isFlaky ? [] : names)
        expect(calls.filter((call) => call.endsWith(` ${other}`))).toEqual(
          seen.flatMap(([id, change]) => (id === other && change !== 'lose' ? `${change} ${id}` : [])),
        );
      expect(world.node(name).health()).toEqual({ live: true, ready: true, reasons: [] });
    }
    expect(truth.violations).toEqual([]);
    await world.stop();
  },
);
