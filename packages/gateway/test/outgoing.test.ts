// Nothing leaves a gateway without a schema.
import { live } from '@actor/client/live';
import {
  actor,
  ask,
  memoryStateStore,
  type Protocol,
  protocol,
  refusals,
  refuse,
  stream,
  tell,
  topic,
  userView,
  view,
} from '@actor/core';
import { runProtocol, workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { gateway } from '../src/index.ts';
import { World } from './world.ts';

type Named = { name: string };
const name = z.object({ name: z.string() });
const ada = { name: 'Ada', passwordHash: 'SECRET' };
const to = () => undefined;
const createGateway = () => gateway({ authenticate: () => undefined });

const Loose = protocol('loose', {
  profile: view<void, Named>(),
  own: userView<void, Named>(),
  changes: stream<void, Named>(),
  find: ask<void, Named | undefined>(),
  claim: ask(z.void(), z.void(), refusals<{ taken: Named }>()),
  post: tell(z.void(), refusals<{ taken: Named }>()),
  reset: ask<void, void, { busy: void }>(),
  rename: ask(z.string(), undefined, refusals({ same: name })),
});

test('a view, a stream or a topic without a schema does not compile, and is refused by name at the start', () => {
  const web = createGateway();
  // @ts-expect-error -- it has no schema
  expect(() => web.expose(Loose, { messages: ['profile'], to })).toThrow('"loose.profile"');
  // @ts-expect-error -- it has no schema
  expect(() => web.expose(Loose, { messages: ['own'], to })).toThrow('"loose.own"');
  // @ts-expect-error -- it has no schema
  expect(() => web.expose(Loose, { messages: ['changes'], to })).toThrow('"loose.changes"');
  // @ts-expect-error -- it has no schema
  expect(() => web.expose(topic<Named>('news'), { allow: () => true })).toThrow(/"news".*UPGRADING\.md/);
  web.expose(topic('news', name), { allow: () => true }).expose(Loose, { messages: ['reset', 'rename'], to });
});

test('the compiler refuses a reply or the details of a refusal without a schema, which the start cannot see', () => {
  const Job = runProtocol(protocol('job', { run: ask<void, Named>() }));
  expect(() => {
    // @ts-expect-error -- the reply has no schema
    createGateway().expose(Loose, { messages: ['find'], to });
    // @ts-expect-error -- the details have no schema
    createGateway().expose(Loose, { messages: ['claim'], to });
    // @ts-expect-error -- the details have no schema
    createGateway().expose(Loose, { messages: ['post'], to });
    // @ts-expect-error -- the result has no schema
    createGateway().expose(Job, { messages: ['status'], to });
    createGateway().expose(Job, { messages: ['start', 'cancel'], to });
  }).not.toThrow();
});

test("a run's status is refused at the start if its progress has no schema", () => {
  const Job = runProtocol(protocol('job', { run: ask(), progress: view<void, Named>() }));
  // @ts-expect-error -- the progress has no schema
  expect(() => createGateway().expose(Job, { messages: ['status'], to })).toThrow('"job.status"');
});

/** Exposes all messages of a protocol as JavaScript code can, and returns a client's ref. */
async function exposeUnchecked<P extends Protocol>(exposed: P, reach: (world: World) => unknown) {
  const world = await World.of();
  const reached = reach(world);
  const messages = [...exposed.methods.keys()];
  world.internet.gateways.get('a')?.exposures.add(exposed, { messages, to: () => reached });
  return { world, ref: world.client().client.ref<P>(exposed.name) };
}

test('an ask that replies without a schema fails, instead of sending the value or undefined', async () => {
  const Users = protocol('users', { find: ask<void, Named>(), reset: ask() });
  const users = actor(Users, { on: { find: () => ada, reset() {} } });
  const { world, ref } = await exposeUnchecked(Users, (at) => at.node('a').registerActor(users));
  expect(await world.failure(ref.ask.find())).toMatchObject({ outcome: 'unknown', retryable: false });
  expect(await world.settle(ref.ask.reset())).toBeUndefined();
  expect([world.wire.down.join().includes('SECRET'), world.log.length]).toEqual([false, 1]);
});

test.each([
  ['has no schema', undefined, {}],
  ['has a schema', name, { name: 'Ada' }],
  ['has a schema that rejects them', z.object({ id: z.int() }), {}],
])(
  "a client gets only the schema's output of a refusal's details, if the exposed refusal %s",
  async (_, schema, sent) => {
    const Own = protocol('users', { claim: ask<void, void, { taken: Named }>() });
    const users = actor(Own, { on: { claim: () => Promise.reject(refuse(Own, 'taken', ada)) } });
    const Exposed = protocol('users', { claim: { ...ask(), refusals: { taken: schema } } });
    const { world, ref } = await exposeUnchecked(Exposed, (at) => at.node('a').registerActor(users));
    const error = (await world.failure(ref.ask.claim())) as Error & { details: object };
    expect(error).toMatchObject({ code: 'ACTOR_REFUSED', refusal: { name: 'taken' } });
    expect([error.details, error.message.includes('were not sent')]).toEqual([sent, !('name' in sent)]);
  },
);

test("a run's result and the details of its final refusal don't leave without a schema", async () => {
  const Job = protocol('job', { run: ask<void, Named, { taken: Named }>() });
  for (const isRefused of [false, true]) {
    const job = workflow(Job, (run) =>
      run.step('find', () => (isRefused ? Promise.reject(refuse(Job, 'taken', ada)) : ada)),
    );
    const { world, ref } = await exposeUnchecked(runProtocol(Job), (at) =>
      workflows(at.node('a'), job, { store: memoryStateStore(), stateLoss: 'accepted' }).get('1'),
    );
    const cancelled = { code: 'ACTOR_REFUSED', details: { refusal: 'taken' } };
    const invalid = { code: 'ACTOR_PAYLOAD_INVALID' };
    expect(await world.failure(ref.ask.run())).toMatchObject(isRefused ? cancelled : invalid);
    const status = await world.settle(
      live(ref)
        .status()
        .get()
        .catch((error: unknown) => error),
    );
    expect(status).toMatchObject(isRefused ? { state: 'cancelled' } : { retryable: false });
    expect(world.wire.down.join()).not.toContain('SECRET');
  }
});
