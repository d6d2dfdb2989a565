// Passes a recursive JSON type through views, streams and workflows. The compiler checks the types.
import type { ClientRef } from '@actor/client';
import { live as clientLive } from '@actor/client/live';
import {
  actor,
  type ActorRef,
  ask,
  durable,
  live,
  memoryStateStore,
  protocol,
  type ReadonlyState,
  stream,
  userView,
  view,
} from '@actor/core';
import { runProtocol, workflow, workflows } from '@actor/workflow';
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import type { Gateway } from '../src/index.ts';
import { World } from './world.ts';

type Json = null | string | number | boolean | Json[] | { [key: string]: Json };
type FrozenJson =
  | null
  | string
  | number
  | boolean
  | readonly FrozenJson[]
  | { readonly [key: string]: FrozenJson | undefined };

const Answers = z.object({ answers: z.json() });
type Answers = z.infer<typeof Answers>;
const Form = protocol('form', {
  fill: ask(z.json(), z.json()),
  current: view(undefined, Answers),
  own: userView<void, Json>(),
  frozen: view<void, FrozenJson>(),
  changes: stream(undefined, Answers),
});
const Survey = protocol('survey', { run: ask(z.json(), Answers), progress: view(undefined, z.json()) });

test('JSON passes through a view, a stream and a workflow', async () => {
  const form = durable(Form, {
    state: (): Answers => ({ answers: null }),
    views: {
      current: ({ state }) => state,
      own: ({ state }) => state.answers,
      frozen: ({ state }) => state.answers,
    },
    on: {
      fill: ({ state }, answers) => (state.answers = answers),
      async *changes({ state }) {
        yield state;
      },
    },
  });
  const survey = workflow(Survey, async (run, input) => {
    const one = run.entities(Form).get('one');
    run.progress(await one.ask.fill(await run.step('copy', () => input)));
    return one.read.current();
  });
  const world = await World.of('a');
  const node = world.nodes.get('a')!;
  const options = { store: memoryStateStore(), stateLoss: 'accepted', shards: 1 } as const;
  const forms = node.entities(form, options);
  const answers = [1, { deep: [null, 'x'] }];
  expect(await world.settle(workflows(node, survey, options).get('one').run(answers))).toEqual({ answers });
  expect(await world.settle(live(forms.get('one')).current().get())).toEqual({ answers });
  const changes = forms.get('one').stream.changes()[Symbol.asyncIterator]();
  expect((await world.settle(changes.next())).value).toEqual({ answers });
});

test('an actor() returns JSON from a view and a stream', () => {
  actor(protocol('form', { current: view<void, Json>(), changes: stream<void, FrozenJson>() }), {
    state: (): { answers: Json } => ({ answers: null }),
    views: { current: ({ state }) => state.answers },
    on: {
      async *changes({ state }) {
        expectTypeOf(state.answers).not.toBeAny();
        yield state.answers;
      },
    },
  });
});

test('a client reads JSON from a view, a stream and a run', () => {
  const SurveyRun = runProtocol(Survey);
  const expose = (web: Gateway, form: ActorRef<typeof Form>) =>
    web.expose(Form, { messages: ['current', 'changes'], to: () => form });
  expectTypeOf(expose).returns.not.toBeAny();
  async function* read(form: ClientRef<typeof Form>, run: ClientRef<typeof SurveyRun>) {
    yield (await clientLive(form).current().get()).answers;
    for await (const { answers } of form.stream.changes()) yield answers;
    yield (await run.ask.run([{}])).answers;
    yield (await clientLive(run).status().get()).progress ?? null;
  }
  expectTypeOf(read).returns.toExtend<AsyncIterable<Json>>();
});

test('a read-only state keeps the positions of a tuple, and its arrays are read-only', () => {
  expectTypeOf<ReadonlyState<[string, number?]>>().toEqualTypeOf<readonly [string, number?]>();
  expectTypeOf<ReadonlyState<[string, ...number[]]>>().toEqualTypeOf<readonly [string, ...number[]]>();
  expectTypeOf<ReadonlyState<{ n: number }[][]>>().toEqualTypeOf<
    readonly (readonly { readonly n: number }[])[]
  >();
});
