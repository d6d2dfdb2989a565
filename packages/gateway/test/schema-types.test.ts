// Compares the types of schemas that transform with the values that arrive. The compiler checks the types.
import type { ClientRef, TopicValue } from '@actor/client';
import { presence } from '@actor/client/presence';
import {
  actor,
  ask,
  type ContextOf,
  durable,
  type HandlerPayloadOf,
  isRefusal,
  live,
  memoryStateStore,
  message,
  type PayloadOf,
  presenceProtocol,
  protocol,
  refusals,
  refuse,
  reliable,
  stream,
  subtopic,
  tell,
  topic,
  type Undelivered,
  view,
} from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { type } from 'arktype';
import * as v from 'valibot';
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { World } from './world.ts';

const digits = z.string().transform(Number);
const page = z.object({ size: z.int().default(10) });
const stored = () => ({ store: memoryStateStore(), stateLoss: 'accepted', shards: 1 }) as const;

/** Compares two values. It compiles only if the actual value's type fits the expected one's. */
const expectTyped = <T>(expected: T, actual: NoInfer<T>): void => expect(actual).toEqual(expected);

async function startNode() {
  const world = await World.of('a');
  return { world, node: world.nodes.get('a')! };
}

test('with Zod, Valibot and ArkType, a sender passes the input type and a handler gets the output type', async () => {
  const Sums = protocol('sums', {
    zod: ask(z.object({ a: digits, b: z.int().default(1) }), digits),
    valibot: ask(
      v.object({ a: v.pipe(v.string(), v.transform(Number)), b: v.optional(v.number(), 1) }),
      v.pipe(v.string(), v.transform(Number)),
    ),
    arktype: ask(type({ a: 'string.numeric.parse', b: 'number = 1' }), type('string.numeric.parse')),
  });
  const add = (_: unknown, { a, b }: { a: number; b: number }): string => String(a + b);
  const on = { zod: add, valibot: add, arktype: add };
  actor(Sums, { on });
  const { world, node } = await startNode();
  const sums = node.entities(durable(Sums, { on }), stored()).get('one');
  for (const name of ['zod', 'valibot', 'arktype'] as const) {
    expectTyped(3, await world.settle(sums.ask[name]({ a: '2' })));
    expectTyped(3, await world.settle(reliable(sums).ask[name]({ a: '2' })));
    // @ts-expect-error -- a sender can't pass the output type
    await expect(world.settle(sums.ask[name]({ a: 2, b: 1 }))).rejects.toThrow('a');
  }
  expectTypeOf<ClientRef<typeof Sums>['ask']>().toEqualTypeOf(sums.ask);
});

test('a handler gets the brand, and migrate returns the input type', () => {
  const id = z.string().brand('id');
  const spec = tell(id, { version: 2, migrate: (old: number) => String(old) });
  expectTypeOf<PayloadOf<typeof spec>>().toEqualTypeOf<string>();
  expectTypeOf<HandlerPayloadOf<typeof spec>>().toEqualTypeOf<z.output<typeof id>>();
});

test('the outbox, reminders, timers, streams, views, refusals and topics convert a value once', async () => {
  const Log = protocol('log', {
    start: ask(),
    add: tell(digits, refusals({ large: z.object({ max: digits }) })),
    failed: tell<Undelivered<string, { large: { max: number } }>>(),
    next: stream(digits, digits),
    first: view(page, page),
  });
  const counts = subtopic(topic('counts', digits), 'all');
  const added: number[] = [];
  const failures: unknown[] = [];
  const log = durable(Log, {
    views: { first: (_, { size }) => (size > 0 ? {} : { size: 0 }) },
    on: {
      start(ctx) {
        ctx.outbox(Log, 'other').tell.add('1', { onFailure: 'failed' });
        ctx.outbox(Log, 'other').tell.add('99', { onFailure: 'failed' });
        ctx.remind('later', { afterMs: 1 }, message('add', '2'));
        ctx.after(1, message('add', '3'));
        ctx.publish(counts, '4');
      },
      add(_, amount) {
        if (amount > 9) throw refuse(Log, 'large', { max: '9' });
        added.push(amount);
      },
      failed: (_, undelivered) => void failures.push(undelivered),
      async *next(_, after) {
        yield (after + 1).toFixed();
      },
    },
  });
  const { world, node } = await startNode();
  const ref = node.entities(log, stored()).get('one');
  const published = firstOf(node.subscribe(counts));
  await world.settle(ref.ask.start());
  await world.pass(5_000);
  expect(new Set(added)).toEqual(new Set([1, 2, 3]));
  expect(failures).toMatchObject([{ payload: '99', failure: { details: { max: 9 } } }]);
  expectTyped(4, await published);
  expectTypeOf<TopicValue<typeof counts>>().toEqualTypeOf<number>();
  expectTyped(6, await world.settle(firstOf(ref.stream.next('5'))));
  expectTyped({ size: 10 }, await world.settle(live(ref).first({}).get()));
  const error = await world.settle(
    reliable(ref)
      .tell.add('99')
      .catch((thrown: unknown) => thrown),
  );
  expectTyped(9, isRefusal(error, Log, 'large') ? error.details.max : 0);
});

async function firstOf<T>(values: AsyncIterable<T>): Promise<T> {
  for await (const value of values) return value;
  throw new Error('There was no value.');
}

test("a run's caller gets the converted result, and its status and its parent have the stored one", async () => {
  const Child = protocol('child', { run: ask(digits, digits) });
  const Echo = protocol('echo', { say: ask(digits, digits) });
  const Parent = protocol('parent', {
    run: ask(digits, digits),
    add: ask(digits, digits),
    progress: view(undefined, digits),
  });
  const { world, node } = await startNode();
  const options = stored();
  node.entities(durable(Echo, { on: { say: (_, n) => n.toFixed() } }), options);
  workflows(
    node,
    workflow(Child, (run, n) => (n < 2 ? run.again(n + 1) : n.toFixed())),
    options,
  );
  const parent = workflow(Parent, async (run, n) => {
    expectTyped('2', await run.child('child', Child, '1'));
    expectTyped(7, await run.entities(Echo).get('one').ask.say('7'));
    run.progress('50');
    const { payload, reply } = await run.until('add');
    reply((payload + n).toFixed());
    return n.toFixed();
  });
  const handle = workflows(node, parent, options).get('one');
  await world.settle(handle.start('1'));
  expectTyped(3, await world.settle(handle.ask.add('2')));
  expectTyped(1, await world.settle(handle.result()));
  expectTyped(1, await world.settle(handle.run('1')));
  expectTyped('1', (await world.settle(handle.status())).result!);
  expectTyped('1', (await world.settle(handle.start('1'))).result!);
  const { progress = 0, result = 0 } = await world.settle(handle.watch().get());
  expectTyped([50, 1], [progress, result]);
});

test('a tab passes the input type of its state, and the list has the output type', () => {
  const People = presenceProtocol('people', page);
  const join = async (ref: ClientRef<typeof People>) => (await presence(ref, {}).get())[0]!.state;
  expectTypeOf(join).returns.resolves.toEqualTypeOf<{ size: number }>();
});

test('a helper names only the types of the context that it uses', () => {
  const Counter = protocol('counter', { add: tell<number>() });
  const repeat = (ctx: ContextOf<typeof Counter>) => ctx.after(1, message('add', 1));
  const double = (ctx: ContextOf<typeof Counter, { state: number; event: number }>) => ctx.record(ctx.state);
  const lengthOf = (ctx: ContextOf<typeof Counter, { state: string }>) => ctx.state.length;
  durable(Counter, {
    state: (start: number) => start,
    local: () => new Set<string>(),
    apply: (state, by: number) => state + by,
    on: {
      add(ctx) {
        repeat(ctx);
        double(ctx);
        // @ts-expect-error -- the state is a number
        lengthOf(ctx);
      },
    },
  });
  expectTypeOf<ContextOf<typeof Counter, { args: 1; local: 2 }>['args' | 'local']>().toEqualTypeOf<1 | 2>();
});

test('run.again takes the output type, because the schema is not applied again', () => {
  const Poll = protocol('poll', { run: ask(z.object({ page: z.number().default(1) })) });
  // @ts-expect-error -- nothing would fill in the default
  workflow(Poll, (run) => run.again({}));
  expect(workflow(Poll, (run) => run.again({ page: 2 })).protocol).toBe(Poll);
});
