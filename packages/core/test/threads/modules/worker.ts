// An actor for worker threads, in its own module as an application would have it.
import { actor, type ActorRef, ask, move, protocol, type StandardSchema, stream, tell } from '@actor/core';

export const Listener = protocol('listener', { hear: tell<string>(), question: ask<string, string>() });

/** A schema that multiplies a number by ten. */
const tenfold: StandardSchema<number> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) =>
      typeof value === 'number' ? { value: value * 10 } : { issues: [{ message: 'expected a number' }] },
  },
};

export const Worker = protocol('worker', {
  add: ask<{ a: number; b: number }, number>(),
  increase: ask(tenfold, tenfold),
  /** Sorts the payload in place, and returns its original order. */
  sort: ask<string[], string>(),
  /** Sends an ask whose payload can't be cloned. */
  askBadly: ask<ActorRef, string>(),
  /** Blocks the thread for the given number of milliseconds. */
  compute: ask<number, string>(),
  /** Sets the first flag, and computes until the second is set. */
  occupy: ask<Int32Array, string>(),
  /** Adds one to the first number, and blocks the thread until the second is set. */
  waitAt: ask<Int32Array, string>(),
  /** Sets the first flag, and blocks the thread until its signal aborts. */
  computeOn: ask<Int32Array, string>(),
  note: tell<string>(),
  notes: ask<void, readonly string[]>(),
  fail: ask<string>(),
  exit: ask<number>(),
  fill: ask<void, number>(),
  reject: ask(),
  echo: ask<unknown, unknown>(),
  /** Replies with an object that is nested to the given depth. */
  nest: ask<number, unknown>(),
  moved: ask<number, Uint8Array>(),
  count: stream<number, number>(),
  /** Yields one value, and then blocks the thread forever. */
  spin: stream<void, number>(),
  tellTo: ask<ActorRef<typeof Listener>>(),
  askOf: ask<{ ref: ActorRef<typeof Listener>; what: string }, string>(),
  askBack: ask<ActorRef, string>(),
  watch: ask<ActorRef>(),
  headers: ask<void, unknown>(),
  stash: ask<string, string>(),
  unstash: ask(),
  later: ask(),
  end: tell(),
  bad: ask<void, unknown>(),
  /** Spawns a child with the given name. */
  begin: ask<string, ActorRef<typeof Listener>>(),
});

const child = actor(Listener, {
  on: {
    hear: (ctx) => ctx.stop(),
    question: (ctx, what) => `${what}, ${ctx.self.address}, ${ctx.sender?.path}`,
  },
});

export class PaymentError extends Error {
  override readonly name = 'PaymentError';
  readonly code = 'E_CARD';
  readonly card = { last4: '4242' };
}

interface State {
  readonly notes: string[];
  isOpen: boolean;
}

function compute(ms: number): void {
  for (const untilMs = performance.now() + ms; performance.now() < untilMs;);
}

export const worker = actor(Worker, {
  module: import.meta.url,
  state: (first: string | undefined): State => ({ notes: first === undefined ? [] : [first], isOpen: false }),
  stopTimeoutMs: 500,
  on: {
    add: (_ctx, { a, b }) => a + b,
    increase: (_ctx, value) => value + 1,
    sort(_ctx, texts) {
      const before = texts.join('');
      texts.sort((a, b) => (a < b ? -1 : 1));
      return before;
    },
    askBadly: (_ctx, ref) => ref.as(Listener).ask.question((() => {}) as unknown as string),
    compute(ctx, ms) {
      compute(ms);
      return ctx.path;
    },
    occupy(ctx, flags) {
      Atomics.store(flags, 0, 1);
      while (Atomics.load(flags, 1) === 0);
      return ctx.path;
    },
    waitAt(ctx, gate) {
      Atomics.add(gate, 0, 1);
      Atomics.wait(gate, 1, 0);
      return ctx.path;
    },
    computeOn(ctx, flags) {
      Atomics.store(flags, 0, 1);
      while (!ctx.signal.aborted);
      ctx.state.notes.push('gave up');
      return '';
    },
    note: (ctx, text) => void ctx.state.notes.push(text),
    notes: (ctx) => ctx.state.notes,
    fail(_ctx, why) {
      throw new PaymentError(why);
    },
    exit: (_ctx, code) => process.exit(code),
    fill() {
      const all: unknown[] = [];
      for (;;) all.push(Array.from({ length: 1_000 }, () => ({ a: {} })));
    },
    async reject() {
      void Promise.reject(new Error('nobody waits for this'));
      await new Promise(() => {});
    },
    echo: (_ctx, value) => value,
    nest: (_ctx, depth) => Array.from({ length: depth }).reduce<unknown>((inner) => ({ inner }), 0),
    moved: (_ctx, length) => move(new Uint8Array(length).fill(7)),
    async *count(_ctx, to) {
      for (let number = 1; number <= to; number += 1) yield await Promise.resolve(number);
    },
    async *spin() {
      yield 1;
      await Promise.resolve();
      for (;;);
    },
    tellTo: (ctx, ref) => void ref.as(Listener).tell.hear(`from ${ctx.path}`),
    askOf: (_ctx, { ref, what }) => ref.as(Listener).ask.question(what),
    askBack: (ctx, ref) => ref.as(Listener).ask.question(ctx.self.address),
    watch: (ctx, ref) => ctx.watch(ref),
    headers: (ctx) => ctx.headers,
    stash(ctx, text) {
      if (ctx.state.isOpen) return text;
      ctx.stash();
      return '';
    },
    unstash(ctx) {
      ctx.state.isOpen = true;
      ctx.unstashAll();
    },
    later: (ctx) => void ctx.after(10, () => void ctx.state.notes.push('later')),
    end: (ctx) => ctx.stop(),
    bad: () => () => 'a function',
    begin: (ctx, name) => ctx.spawn(child, { name }),
  },
  onTerminated: (ctx, ref) => void ctx.state.notes.push(`gone: ${ref.path}`),
});
