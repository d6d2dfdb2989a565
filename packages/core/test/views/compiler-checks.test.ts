// Lines that are marked with @ts-expect-error must not compile. `tsc -p tsconfig.test.json` checks them.
import {
  type Actor,
  actor,
  type ActorDefinition,
  type ActorRef,
  ask,
  durable,
  live,
  type LiveView,
  type Messages,
  type Protocol,
  protocol,
  type StandardSchema,
  userView,
  view,
} from '@actor/core';
import { expectTypeOf, test } from 'vitest';

declare const texts: StandardSchema<string[]>;
const Room = protocol('room', {
  say: ask<string>(),
  lines: view<{ count: number }, string[]>(),
  unread: userView<void, number>(),
});
const state = () => ({ lines: [] as string[] });
const on = { say: () => {} };
const views = { lines: () => [], unread: () => 0 };
// The body is only type-checked and never run.
const typeCheckOnly = (body: (room: ActorRef<typeof Room>) => unknown): void => void body;

test('the types of a view function come from the protocol and the definition', () => {
  durable(Room, {
    state,
    local: () => ({ readBy: new Map<string, number>() }),
    views: {
      lines({ state, entityId }, { count }) {
        expectTypeOf(entityId).toEqualTypeOf<string>();
        return count > 0 ? state.lines.slice(-count) : state.lines;
      },
      unread: ({ state, local, subject }) => state.lines.length - (local.readBy.get(subject) ?? 0),
    },
    on: { say: (ctx, line) => void ctx.state.lines.push(line) },
  });
});

test('mistakes in a definition do not compile', () => {
  typeCheckOnly(() => {
    // @ts-expect-error `views` is missing
    actor(Room, { on });
    // @ts-expect-error `views` is missing
    durable(Room, { on });
    // @ts-expect-error one view is missing
    actor(Room, { on, views: { lines: () => [] } });
    // @ts-expect-error the protocol has no such view
    actor(Room, { on, views: { ...views, other: () => 1 } });
    // @ts-expect-error a view is not a handler
    actor(Room, { views, on: { say() {}, lines: () => [] } });
    // @ts-expect-error the value has the wrong type
    actor(Room, { on, views: { ...views, lines: () => [1] } });
    // @ts-expect-error a view is synchronous
    actor(Room, { on, views: { ...views, unread: async () => 0 } });
    // @ts-expect-error the state is read-only
    actor(Room, { state, on, views: { ...views, lines: ({ state }) => state.lines.reverse() } });
    // @ts-expect-error `local` is read-only
    actor(Room, { local: state, on, views: { ...views, unread: ({ local }) => local.lines.push('') } });
    // @ts-expect-error a shared view has no user
    actor(Room, { on, views: { ...views, lines: ({ subject }) => [subject] } });
    // @ts-expect-error a view can't write
    durable(Room, { on, views: { ...views, unread: (ctx) => (ctx.delete(), 0) } });
  });
});

test('live(ref) has the views of the protocol, with their types', () => {
  typeCheckOnly((room) => {
    expectTypeOf(live(room).lines({ count: 1 })).toEqualTypeOf<LiveView<string[]>>();
    live(room)
      .unread()
      .subscribe((current) => {
        expectTypeOf(current.value).toEqualTypeOf<number | undefined>();
        if (current.status === 'live') expectTypeOf(current.value).toEqualTypeOf<number>();
      });
    expectTypeOf(live(room.as(protocol('list', { items: view(undefined, texts) }))).items).toEqualTypeOf<
      () => LiveView<string[]>
    >();
    // @ts-expect-error the parameters are missing
    live(room).lines();
    // @ts-expect-error the parameters have the wrong type
    live(room).lines({ count: '1' });
    // @ts-expect-error an ask is not a view
    live(room).say('hello');
    // @ts-expect-error a view is not an ask
    void room.ask.unread();
  });
});

test('a function that is generic in its protocol can define an actor', () => {
  const define = <M extends Messages, S>(
    declared: Protocol<M>,
    definition: ActorDefinition<M, S, void>,
  ): Actor<M, S, void> => actor(declared, definition);
  expectTypeOf(define(Room, { on, views }).protocol).toEqualTypeOf(Room);
});
