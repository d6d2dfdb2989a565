// Runs counters on a simulated Raft cluster, and calls them at a steady rate.

import { type ActorError, ask, durable, protocol, reliable, type StateStoreFactory } from '@actor/core';
import { type ClusterConfig, replicatedState } from '../../src/index.ts';
import type { World } from '../world.ts';

const Counter = protocol('counter', { add: ask<number, number>() });
export const counter = durable(Counter, {
  state: () => ({ total: 0 }),
  on: { add: (ctx, amount) => (ctx.state.total += amount) },
});

/** Starts one node for each letter of `names`, and waits until all of them are ready. */
export async function startCounters(
  world: World,
  names: string,
  configOf: (name: string) => Partial<ClusterConfig> = () => ({}),
  storeOf: (name: string) => StateStoreFactory = () => replicatedState(),
): Promise<void> {
  const nodes = [...names].map((name) => world.make(name, { ...world.withRaft(name), ...configOf(name) }));
  for (const name of names) world.node(name).entities(counter, { store: storeOf(name), shards: 6 });
  await world.simulation.settle(Promise.all(nodes.map((node) => node.start())));
  await world.simulation.runUntil(() => nodes.every((node) => node.health().ready));
}

/** Makes five keyed calls per second through the named nodes, with timeouts of 5 s. Returns the codes of the failures. */
export async function failuresOfCalls(world: World, names: string, forMs: number): Promise<string[]> {
  const calls: Promise<string[]>[] = [];
  for (let at = 0; at < forMs / 200; at += 1) {
    const counters = world.node(names.charAt(at % names.length)).entities(Counter);
    const call = reliable(counters.get(`${at % 13}`)).ask.add(1, { timeoutMs: 5_000 });
    calls.push(
      call.then(
        () => [],
        ({ code }: ActorError) => [code],
      ),
    );
    await world.simulation.advance(200);
  }
  return (await world.simulation.settle(Promise.all(calls))).flat();
}
