// The `durable()` entities that replace those which stored their states with explicit saves.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, message, protocol, tell } from '@actor/core';
import { dayMs } from '../application.ts';
import type { ArchiveEnvironment } from './environment.ts';

const shards = 2;

interface RegisterState {
  owner: string;
  sum: number;
}

const Register = protocol('register', {
  rename: tell<string>(),
  add: tell<number>(),
  addLater: ask<number>(),
  read: ask<void, RegisterState>(),
  epoch: ask<void, number>(),
});
const Sensor = protocol('sensor', { ping: ask() });
const Clock = protocol('clock', { tick: ask<void, number>() });

export function hostRegisters(cluster: ClusterManager, { perform }: ArchiveEnvironment) {
  const register = durable(Register, {
    state: (): RegisterState => ({ owner: '', sum: 0 }),
    // The stored events are numbers. The owner was changed by a save, for which `durable()` needs an event.
    apply(state, event: number | { owner: string }) {
      if (typeof event === 'number') state.sum += event;
      else state.owner = event.owner;
    },
    on: {
      rename: (ctx, owner) => ctx.record({ owner }),
      add(ctx, amount) {
        ctx.record(amount);
        ctx.afterCommit(() => void perform({ name: `${ctx.entityId} add ${amount}` }));
      },
      addLater: (ctx, amount) => ctx.remind('later', { afterMs: 0 }, message('add', amount)),
      read: (ctx) => ctx.state,
      epoch: (ctx) => ctx.epoch ?? 0,
    },
  });
  const sensor = durable(Sensor, {
    onStart: (ctx) => void perform({ name: `${ctx.entityId} start` }),
    on: { ping() {} },
  });
  const clock = durable(Clock, {
    state: () => ({ ticks: 0 }),
    on: { tick: ({ state }) => (state.ticks += 1) },
  });
  cluster.entities(sensor, { shards, remember: true });
  return {
    registers: cluster.entities(register, { shards }),
    clock: cluster.singleton(clock, { name: 'main' }),
  };
}

const Box = protocol('box', { open: ask<void, { opened: number; value: unknown }>() });
const Purse = protocol('purse', { add: ask<number, number>() });

export function hostSavedForms(cluster: ClusterManager) {
  const box = durable(Box, {
    state: (): { opened: number; value: unknown } => ({ opened: 0, value: null }),
    on: {
      open(ctx) {
        ctx.state.opened += 1;
        return ctx.copy(ctx.state);
      },
    },
  });
  const purse = durable(Purse, {
    state: () => ({ cents: 0 }),
    // A codec has stored the state as `[cents]`.
    migrate: { 1: { state: ([cents]: [number]) => ({ cents }) } },
    on: { add: ({ state }, cents) => (state.cents += cents) },
  });
  return { boxes: cluster.entities(box, { shards }), purses: cluster.entities(purse, { shards }) };
}

/** Each counter is named after the rule under which its keys were stored. */
const counterProtocol = (rule: string) =>
  protocol(`counter-by-${rule}`, { add: tell(), next: ask<void, number>() });

export function hostCounters(cluster: ClusterManager) {
  function host(rule: string) {
    const counter = durable(counterProtocol(rule), {
      state: () => ({ count: 0 }),
      on: { add: ({ state }) => void (state.count += 1), next: ({ state }) => (state.count += 1) },
    });
    return cluster.entities(counter, { shards, deduplicateForMs: dayMs });
  }
  return { time: host('time'), timeAndCount: host('time-and-count'), largeCount: host('large-count') };
}
