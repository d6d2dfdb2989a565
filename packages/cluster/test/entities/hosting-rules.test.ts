// Tests the rules that hold for everything that is hosted by id or as a singleton, with or without an application.

import { type Actor, actor, type ActorRef, ask, durable, memoryStateStore, protocol } from '@actor/core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterManager, defineApp } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
let node: ClusterManager;
beforeEach(async () => {
  world = new World();
  node = await world.start('a', { joinAddresses: [] });
});
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const storage = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
const patient = { timeoutMs: 120_000 };

const Probe = protocol('probe', { sleep: ask<number, string>(), show: ask<unknown, string>() });
const on = {
  async sleep(_: unknown, ms: number): Promise<string> {
    await new Promise<void>((resolve) => void world.simulation.after(ms, resolve));
    return 'awake';
  },
  show: (_: unknown, payload: unknown) => typeof payload,
};
type ProbeActor = Actor<typeof Probe.messages, undefined, void>;
const probes = { durable: durable(Probe, { on }), actor: actor(Probe, { on }) };

const places: Record<string, (probe: ProbeActor, options?: object) => ActorRef<typeof Probe>> = {
  'an entity': (probe, options) => node.entities(probe, { ...options }).get('one'),
  'a singleton': (probe, options) => node.singleton(probe, { name: 'one', ...options }),
};

const removed = (option: string, step: string): unknown =>
  expect.objectContaining({
    code: 'ACTOR_CONFIG_INVALID',
    message: expect.stringMatching(`${option}.*has been removed.*see "${step}" in UPGRADING.md`),
  });

describe.each(Object.entries(places))('%s', (_place, host) => {
  test('of actor() rejects a store, and names the upgrade step', () => {
    const rejected: unknown = expect.objectContaining({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringMatching(
        /store.*"probe" is defined with actor\(\).*see "Store state with durable\(\)" in UPGRADING.md/,
      ),
    });
    expect(() => host(probes.actor, storage)).toThrow(rejected);
    expect(() => defineApp(() => host(probes.actor, storage))(node, storage)).toThrow(rejected);
  });

  describe.each<[string, (options?: object) => ActorRef<typeof Probe>]>([
    [
      'of durable() in an application',
      (options) => defineApp(() => host(probes.durable, options))(node, storage),
    ],
    ['of durable() without an application', (options) => host(probes.durable, { ...storage, ...options })],
    [
      'of actor() in an application',
      (options) => defineApp(() => host(probes.actor, options))(node, storage),
    ],
    ['of actor() without an application', (options) => host(probes.actor, options)],
  ])('%s', (_form, open) => {
    test('has 30 seconds for a handler, and then handles the next message', async () => {
      const probe = open();
      expect(await settle(probe.ask.sleep(29_900, patient))).toBe('awake');
      await expect(settle(probe.ask.sleep(30_100, patient))).rejects.toMatchObject({
        details: { remote: { code: 'ACTOR_HANDLER_TIMEOUT' } },
      });
      expect(await settle(probe.ask.sleep(0))).toBe('awake');
    });

    test('has longer with handlerTimeoutMs', async () => {
      expect(await settle(open({ handlerTimeoutMs: 60_000 }).ask.sleep(59_000, patient))).toBe('awake');
    });

    test('gets a local payload in its serialized form', async () => {
      class Id {
        toJSON(): string {
          return 'ada';
        }
      }
      const probe = open();
      expect(await settle(probe.ask.show(new Id()))).toBe('string');
      await expect(settle(probe.ask.show({ done() {} }))).rejects.toMatchObject({
        code: 'ACTOR_NOT_SERIALIZABLE',
      });
    });

    test.each([
      ['serializePayloads', false, 'Send plain data'],
      ['serializePayloads', true, 'Send plain data'],
      ['deduplicateBy', 'time', 'Remove the options for keys'],
    ])('rejects %s: %s, and names the upgrade step', (option, value, step) => {
      expect(() => open({ [option]: value })).toThrow(removed(option, step));
    });
  });
});

test.each([
  ['durable', durable],
  ['actor', actor],
])('%s() rejects receiptsMax, and names the upgrade step', (_, define) => {
  expect(() => (define as typeof actor)(Probe, { on, receiptsMax: 5_000 } as never)).toThrow(
    removed('receiptsMax', 'Remove the options for keys'),
  );
});

test('defineApp() accepts { edition: 2027 } before its function', async () => {
  const app = defineApp({ edition: 2027 }, (cluster) => cluster.entities(probes.durable));
  expect(await settle(app(node, storage).get('one').ask.sleep(0))).toBe('awake');
});

describe('actor() is hosted in memory, with a stash and a class as its state', () => {
  class Room {
    #guests = 0;
    isOpen = false;

    admit(): void {
      this.#guests += 1;
    }

    count(): number {
      return this.#guests;
    }
  }
  const Door = protocol('door', { enter: ask(), count: ask<void, number>(), open: ask(), unload: ask() });
  const door = actor(Door, {
    state: () => new Room(),
    on: {
      enter: (ctx) => (ctx.state.isOpen ? ctx.state.admit() : ctx.stash()),
      count: (ctx) => ctx.state.count(),
      open(ctx) {
        ctx.state.isOpen = true;
        ctx.unstashAll();
      },
      unload: (ctx) => ctx.stop(),
    },
  });

  test.each([
    ['by id', () => node.entities(door).get('one')],
    ['as a singleton', () => node.singleton(door, { name: 'one' })],
    ['by id in an application', () => defineApp(() => node.entities(door))(node, storage).get('one')],
  ])('%s, and loses the state when it is unloaded', async (_, host) => {
    const { ask: call } = host();
    for (let activation = 0; activation < 2; activation += 1) {
      const entered = Promise.all([call.enter(), call.enter()]);
      expect(await settle(call.count())).toBe(0);
      await settle(call.open());
      await settle(entered);
      expect(await settle(call.count())).toBe(2);
      await settle(call.unload());
    }
  });
});
