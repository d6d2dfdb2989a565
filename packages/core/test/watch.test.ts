import { actor, bounded, protocol, restart, stop, tell, type ActorRef } from '@actor/core';
import { type Recipient } from '@actor/core/internal';
import { describe, expect, test } from 'vitest';
import { Watches } from '../src/cell/watches.ts';
import { TestSystem } from './test-system.ts';

const Target = protocol('target', { boom: tell(), end: tell() });
const target = actor(Target, {
  supervise: stop(),
  on: {
    boom() {
      throw new Error('intentional failure');
    },
    end(ctx) {
      ctx.stop();
    },
  },
});

const Watching = protocol('watching', { watch: tell<ActorRef>(), unwatch: tell<ActorRef>(), boom: tell() });
const watching = (seen: string[]) =>
  actor(Watching, {
    supervise: restart({ backoffMinMs: 100 }),
    on: {
      watch: (ctx, ref) => ctx.watch(ref),
      unwatch: (ctx, ref) => ctx.unwatch(ref),
      boom() {
        throw new Error('intentional failure');
      },
    },
    onTerminated(_, ref) {
      seen.push(ref.path);
    },
  });

test('removing one watch does not scan the other watches', () => {
  let addressReads = 0;
  const watched = Array.from({ length: 1_000 }, (_, uid) => ({
    get address() {
      addressReads += 1;
      return `actor://test/t${uid}`;
    },
    path: `t${uid}`,
    uid,
    watch() {},
    unwatch() {},
  }));
  const watches = new Watches({ terminated() {} });
  const each = (body: (key: string, ref: ActorRef, target: Recipient) => void): void => {
    for (const one of watched) body(`#${one.uid}`, one as unknown as ActorRef, one as unknown as Recipient);
  };
  each((key, ref, target) => watches.add(key, ref, target));
  each((key, ref) => watches.remove(key, ref));
  expect(addressReads).toBeLessThan(5_000);
  each((key) => expect(watches.take(key)).toBeUndefined());
});

describe('onTerminated', () => {
  const start = () => {
    const world = new TestSystem();
    const seen: string[] = [];
    const watcher = world.system.spawn(watching(seen), { name: 'watcher' });
    const ref = world.system.spawn(target, { name: 't' });
    return { world, seen, watcher, ref };
  };

  test.each(['end', 'boom'] as const)(
    'onTerminated runs once when the actor stops by "%s", however often it was watched',
    async (how) => {
      const { world, seen, watcher, ref } = start();
      watcher.tell.watch(ref);
      watcher.tell.watch(ref);
      watcher.tell.watch(world.system.ref(Target, 't'));
      await world.advance();
      ref.tell[how]();
      await world.advance(1_000);
      expect(seen).toEqual(['t']);
    },
  );

  test('onTerminated runs for an actor that had already stopped or never existed', async () => {
    const { world, seen, watcher, ref } = start();
    await world.value(world.system.stopActor(ref));
    watcher.tell.watch(ref);
    watcher.tell.watch(world.system.ref(Target, 'never'));
    await world.advance();
    expect(seen).toEqual(['t', 'never']);
  });

  test('onTerminated does not run after unwatch', async () => {
    const { world, seen, watcher, ref } = start();
    watcher.tell.watch(ref);
    await world.advance();
    watcher.tell.unwatch(ref);
    ref.tell.end();
    await world.advance();
    expect(seen).toEqual([]);
  });

  test('unwatch by path removes the watch, even if another actor now has that path', async () => {
    const { world, seen, watcher } = start();
    const byPath = world.system.ref(Target, 't');
    watcher.tell.watch(byPath);
    watcher.tell.boom();
    await world.advance(10);
    // The unwatch waits until the watcher has restarted, and the target has stopped by then.
    watcher.tell.unwatch(byPath);
    byPath.tell.end();
    await world.advance(10);
    world.system.spawn(target, { name: 't' });
    await world.advance(1_000);
    expect(seen).toEqual([]);
  });

  test('a watch applies to one actor instance, not to the next actor at the same path', async () => {
    const { world, seen, watcher, ref } = start();
    watcher.tell.watch(ref);
    await world.advance();
    await world.value(world.system.stopActor(ref));
    const next = world.system.spawn(target, { name: 't' });
    await world.advance();
    expect(seen).toEqual(['t']);
    watcher.tell.watch(next);
    await world.advance();
    next.tell.end();
    await world.advance();
    expect(seen).toEqual(['t', 't']);
  });

  test("onTerminated runs after the watcher's restart if the actor stopped during the backoff", async () => {
    const { world, seen, watcher, ref } = start();
    watcher.tell.watch(ref);
    watcher.tell.boom();
    await world.advance(10);
    ref.tell.end();
    await world.advance(50);
    expect(seen).toEqual([]);
    await world.advance(500);
    expect(seen).toEqual(['t']);
  });

  test('onTerminated runs after all messages that the actor sent before it stopped', async () => {
    const { world } = start();
    const log: string[] = [];
    const Boss = protocol('boss', { hire: tell(), result: tell<number>() });
    const Hand = protocol('hand', { work: tell<ActorRef<typeof Boss>>() });
    const hand = actor(Hand, {
      on: {
        work(ctx, boss) {
          for (const n of [1, 2, 3]) boss.tell.result(n);
          ctx.stop();
        },
      },
    });
    const boss = world.system.spawn(
      actor(Boss, {
        on: {
          async hire(ctx) {
            const child = ctx.spawn(hand);
            ctx.watch(child);
            child.tell.work(ctx.self);
            await world.sleep(10);
          },
          result: (_, n) => void log.push(`result ${n}`),
        },
        onTerminated: () => void log.push('terminated'),
      }),
    );
    boss.tell.hire();
    await world.advance(50);
    expect(log).toEqual(['result 1', 'result 2', 'result 3', 'terminated']);
    expect(world.system.stats()).toMatchObject({ sent: 5, processed: 5 });
  });

  test('a full drop-oldest mailbox does not drop a termination notice or count it as a message', async () => {
    const { world, seen, ref } = start();
    const full = world.system.spawn(
      actor(Watching, {
        mailbox: bounded(2, 'drop-oldest'),
        on: {
          watch(ctx, target) {
            ctx.watch(target);
            return world.sleep(10);
          },
          unwatch() {},
          boom() {},
        },
        onTerminated: (_, gone) => void seen.push(gone.path),
      }),
    );
    full.tell.watch(ref);
    await world.advance();
    await world.value(world.system.stopActor(ref));
    for (let n = 0; n < 9; n += 1) full.tell.boom();
    await world.advance(50);
    expect(seen).toEqual(['t']);
    await world.value(world.system.stop());
    const { sent, processed, deadLettered } = world.system.stats();
    expect(sent).toBe(processed + deadLettered);
  });

  test('onTerminated does not run if the watcher has stopped', async () => {
    const { world, seen, watcher, ref } = start();
    watcher.tell.watch(ref);
    await world.advance();
    await world.value(world.system.stopActor(watcher));
    ref.tell.end();
    await world.advance();
    expect(seen).toEqual([]);
  });

  test('onTerminated does not run when the watched actor only restarts', async () => {
    const { world, seen, watcher } = start();
    const restarting = world.system.spawn(target, { name: 'r', supervise: restart({ backoffMinMs: 1 }) });
    watcher.tell.watch(restarting);
    restarting.tell.boom();
    await world.advance(1_000);
    expect(seen).toEqual([]);
  });
});
