// An entity with a view, whose handler runs the code that a test passes to it.

import {
  actor,
  type ActorRef,
  ask,
  durable,
  type DurableContext,
  type DurableDefinition,
  live,
  protocol,
  tell,
  view,
  type ViewState,
} from '@actor/core';
import { withOwnWrites } from '@actor/core/internal';
import { World } from '../world.ts';

export const Log = protocol('log', {
  act: ask<number>(),
  deliver: tell<string>(),
  lines: view<void, string[]>(),
});

interface State {
  lines: string[];
}
export type LogContext = DurableContext<typeof Log.messages, State, void, unknown, string>;
type LogChanges = Partial<DurableDefinition<typeof Log.messages, State, void, unknown, string>>;

const common = {
  state: (): State => ({ lines: [] }),
  apply: (state: State, line: string): void => void state.lines.push(line),
  views: { lines: ({ state }: { state: { readonly lines: readonly string[] } }) => state.lines },
};

export class LogWorld extends World {
  starts = 0;
  readonly #bodies: ((ctx: LogContext) => unknown)[] = [];

  /** Defines the entity. Its handlers record events, unless `changes` removes `apply`. */
  define(changes: LogChanges = {}) {
    return durable(Log, {
      ...common,
      onStart: () => void (this.starts += 1),
      on: {
        act: async (ctx, index) => void (await this.#bodies[index]?.(ctx)),
        deliver: (ctx, line) => ctx.record(line),
      },
      ...changes,
      views: common.views,
    });
  }

  /** Defines the entity with the cell of a workflow run, whose handlers await `ctx.save` and `ctx.record`. */
  defineWithOwnWrites(state = common.state) {
    const definition = actor(Log, {
      state,
      views: common.views,
      on: { act: async (ctx, index) => void (await this.#bodies[index]?.(ctx as never)), deliver() {} },
    });
    const rules = {
      acceptsAsRead: () => false,
      repeaterOf: () => undefined,
      onKilled() {},
      onStopRequested() {},
    };
    return withOwnWrites(definition, { ...rules, apply: common.apply });
  }

  /** Runs `body` as a handler of the entity. Resolves with its error, if any. */
  act(log: ActorRef<typeof Log>, body: (ctx: LogContext) => unknown): Promise<unknown> {
    return this.simulation.settle(log.ask.act(this.#bodies.push(body) - 1).catch((error: unknown) => error));
  }

  read(log: ActorRef<typeof Log>): Promise<string[]> {
    return this.simulation.settle(live(log).lines().get());
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.simulation.after(ms, resolve));
  }

  watch(log: ActorRef<typeof Log>) {
    const states: ViewState<string[]>[] = [];
    const lines = live(log).lines();
    const unsubscribe = lines.subscribe((state) => states.push(state));
    const shows = (expected: readonly string[]): Promise<void> =>
      this.simulation.runUntil(
        () => lines.current.status === 'live' && `${lines.current.value.join()}` === expected.join(),
        {
          what: `the view shows [${expected.join().slice(0, 100)}]`,
          withinMs: 60_000,
        },
      );
    return {
      states,
      unsubscribe,
      shows,
      everShown: () => new Set(states.flatMap(({ value }) => value ?? [])),
    };
  }
}
