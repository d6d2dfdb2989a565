// Lines that are marked with @ts-expect-error must not compile. `tsc -p tsconfig.test.json` checks them.
import {
  actor,
  type Actor,
  ActorSystem,
  ask,
  durable,
  type HandlerContext,
  message,
  type Messages,
  pool,
  protocol,
  stream,
  tell,
  topic,
} from '@actor/core';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { TestSystem } from './test-system.ts';

const User = protocol('user', {
  rename: tell<string>(),
  id: ask<void, string>(),
  ids: stream<void, string>(),
});
const Task = protocol('task', { run: ask<void, unknown>() });

const user = durable(User, {
  state: (args: { name: string }) => ({ name: args.name }),
  local: () => ({ visits: 0 }),
  on: {
    rename(ctx, name) {
      expectTypeOf(ctx.state).toEqualTypeOf<{ name: string }>();
      expectTypeOf(ctx.local).toEqualTypeOf<{ visits: number }>();
      ctx.state.name = name;
      // @ts-expect-error The name is misspelt.
      ctx.after(1, message('renmae', name));
    },
    id: (ctx) => ctx.entityId,
    async *ids(ctx) {
      yield ctx.entityId;
    },
  },
  onStart: (ctx) => void expectTypeOf(ctx.entityId).toEqualTypeOf<string>(),
  onStop: (ctx) => void expectTypeOf(ctx.entityId).toEqualTypeOf<string>(),
  onTerminated: (ctx) => void expectTypeOf(ctx.entityId).toEqualTypeOf<string>(),
});

/** Runs `body` in a handler of a system without a cluster, and returns its result or the error that it throws. */
function runInHandler(body: (ctx: HandlerContext<(typeof Task)['messages'], undefined, void>) => unknown) {
  const { runtime, simulation } = new TestSystem();
  const task = actor(Task, {
    on: {
      run(ctx) {
        try {
          return body(ctx);
        } catch (error) {
          return error;
        }
      },
    },
  });
  return simulation.settle(new ActorSystem({ runtime }).spawn(task).ask.run());
}

const configError = (text: string) =>
  expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining(text) });

describe('durable()', () => {
  const notSpawnable = configError('"user" is defined with durable()');
  const args = { name: 'Ada' };

  test('system.spawn, ctx.spawn and pool reject an entity at compile time and at run time', async () => {
    const system = new ActorSystem({ runtime: new TestSystem().runtime });
    // @ts-expect-error An entity can't be spawned.
    expect(() => system.spawn(user, { args })).toThrow(notSpawnable);
    // @ts-expect-error An entity can't be pooled.
    expect(() => pool(user, { size: 2, policy: 'random' })).toThrow(notSpawnable);
    // @ts-expect-error An entity can't be spawned.
    expect(await runInHandler((ctx) => ctx.spawn(user, { args }))).toEqual(notSpawnable);
  });

  test('spawning an entity through a generic helper compiles, but throws at run time', () => {
    const system = new ActorSystem({ runtime: new TestSystem().runtime });
    const spawn = <M extends Messages, S>(any: Actor<M, S, typeof args>) => system.spawn(any, { args });
    expect(() => spawn(user)).toThrow(notSpawnable);
  });

  test('durable() rejects a definition that lacks a handler', () => {
    // @ts-expect-error The handler for `run` is missing.
    expect(() => durable(Task, { on: {} })).toThrow(configError('on.run'));
  });

  test('ctx.entityId may be undefined in a definition from actor()', async () => {
    const id = await runInHandler((ctx) => {
      expectTypeOf(ctx.entityId).toEqualTypeOf<string | undefined>();
      return ctx.entityId;
    });
    expect(id).toBeUndefined();
  });
});

test.each([
  ['apply', () => {}, 'Store state with durable()'],
  ['migrate', {}, 'Store state with durable()'],
  ['stored', { encode: String, decode: String }, 'Store state with durable()'],
  ['receiptsMax', 5_000, 'Remove the options for keys'],
])('actor() rejects the option %s, and names the upgrade step', (name, value, step) => {
  expect(() => actor(Task, { on: { run() {} }, [name]: value })).toThrow(
    configError(`${name} has been removed (see "${step}"`),
  );
});

test.each(['stored', 'receiptsMax'])('durable() rejects the removed option %s', (name) => {
  expect(() => durable(Task, { on: { run() {} }, [name]: 1 })).toThrow(configError('in UPGRADING.md'));
});

test('durable() rejects deduplicateForMs, and says where it belongs', () => {
  expect(() => durable(Task, { on: { run() {} }, deduplicateForMs: 1 } as never)).toThrow(
    configError('cluster.entities()'),
  );
});

test('ctx.entities and ctx.publish throw in a system without a cluster', async () => {
  expect(await runInHandler((ctx) => ctx.entities(User))).toEqual(
    configError('ctx.entities() needs a cluster'),
  );
  expect(await runInHandler((ctx) => ctx.publish(topic<number>('prices'), 1))).toEqual(
    configError('ctx.publish() needs a cluster'),
  );
});
