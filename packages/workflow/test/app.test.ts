// Tests workflows in an application of `defineApp`.

import { ClusterManager, defineApp } from '@actor/cluster';
import { ask, durable, memoryStateStore, protocol, silentLogger } from '@actor/core';
import { upgradeHint } from '@actor/core/plugin';
import { testCluster } from '@actor/testkit';
import { memory } from '@actor/transport-memory';
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { limits, workflow, workflows, type Workflows } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';

const Job = protocol('job', { run: ask<void, string>() });
const job = workflow(Job, () => 'done');
const local = () => ({ store: memoryStateStore(), stateLoss: 'accepted' }) as const;

function createNode(): ClusterManager {
  const config = { clusterName: 'c', nodeName: 'a', transport: memory(), logger: silentLogger };
  const cluster = new ClusterManager(config);
  onTestFinished(() => cluster.stop());
  return cluster;
}

test("a run uses the application's store, and its steps don't have the deadline of a handler", () => {
  let attempts = 0;
  const host = defineApp((cluster) => {
    const slow = async (): Promise<string> => {
      attempts += 1;
      await new Promise<void>((resolve) => cluster.system.runtime.after(40_000, resolve));
      return 'done';
    };
    return workflows(
      cluster,
      workflow(Job, (run) => run.step('slow', slow)),
    );
  });
  return testCluster({ host, standalone: true }, async (t) => {
    expect(await t.app.get('a').run()).toBe('done');
    await t.crash();
    expect(await t.app.get('a').run()).toBe('done');
    expect(attempts).toBe(1);
  });
});

test("a workflow's own store takes precedence, and inherits no stateLoss", () => {
  const store = vi.fn(memoryStateStore());
  const storage = { store, stateLoss: 'accepted' } as const;
  const appWith = (options: object) => defineApp((cluster) => workflows(cluster, job, options));
  appWith(local())(createNode(), storage);
  expect(() => appWith({ store: memoryStateStore() })(createNode(), storage)).toThrow(/pass stateLoss/);
  expect(store).not.toHaveBeenCalled();
  appWith({ store: undefined })(createNode(), storage);
  appWith({ stateLoss: 'accepted' })(createNode(), store);
  expect(store).toHaveBeenCalledTimes(2);
});

test('a workflow without a store and without an application is rejected, and the error names both remedies', () => {
  const cluster = createNode();
  expect(() => workflows(cluster, job)).toThrow(
    expect.objectContaining({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringMatching(/^store is missing .*"job" in defineApp\(\), or pass a state store/),
    }),
  );
  expect(() => workflows(cluster, job, local())).not.toThrow();
});

test('the option strict selects nothing, and false is rejected with its upgrade step', () => {
  expect(workflow(Job, job.body as never, { strict: true })).toEqual(job);
  expect(() => workflow(Job, () => 'done', { strict: false as never })).toThrow(
    expect.objectContaining({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringContaining(upgradeHint('workflows')),
    }),
  );
});

test('an application can pass only the protocol of a workflow', () => {
  expect(() => defineApp((cluster) => workflows(cluster, Job))(createNode(), local())).not.toThrow();
});

class Money {
  cents = 1;
}
const Till = protocol('till', { typeOf: ask<object, string>() });
const till = durable(Till, { on: { typeOf: (_, value) => value.constructor.name } });

test('an entity in testWorkflow gets a serialized payload', () =>
  testWorkflow(
    job,
    async (jobs, { entities }) => {
      expect(await entities(Till).get('a').ask.typeOf(new Money())).toBe('Object');
      expect(await jobs.get('a').run()).toBe('done');
    },
    { entities: [till] },
  ));

test('a workflow of an application needs options only for its args', () => {
  const mail = workflow(Job, (_run, _input, sender: string) => sender);
  const app = defineApp((cluster) => ({
    jobs: workflows(cluster, job),
    mails: workflows(cluster, mail, { args: () => 'ann' }),
  }));
  type Jobs = Workflows<(typeof Job)['messages']>;
  expectTypeOf(app).returns.toEqualTypeOf<{ jobs: Jobs; mails: Jobs }>();
  // @ts-expect-error -- args is missing
  defineApp((cluster) => workflows(cluster, mail));
  // @ts-expect-error -- args is missing
  defineApp((cluster) => workflows(cluster, mail, { keepMs: 0 }));
  // @ts-expect-error -- args is wrong
  defineApp((cluster) => workflows(cluster, mail, { args: () => 1 }));
});

test("a node that only calls a workflow may add an entity type, although it doesn't host the workflow's own types", () => {
  const long = workflow(Job, async (run) => {
    for (let count = 0; count < 12; count += 1) await run.step('page', () => 'x'.repeat(80_000));
    await run.sleep('wait', 86_400_000);
    return 'done';
  });
  const note = durable(protocol('note', {}), { state: () => ({}), on: {} });
  const host = defineApp((cluster) => ({ jobs: workflows(cluster, long), limits: limits(cluster) }));
  return testCluster({ host, standalone: true }, async (t) => {
    await t.app.jobs.get('a').start();
    await t.app.limits.get('smtp').pause();
    await t.sleep(1_000);
    const caller = defineApp((cluster) => [workflows(cluster, Job), cluster.entities(note)]);
    await expect(t.deploy(caller)).resolves.toBeDefined();
  });
});
