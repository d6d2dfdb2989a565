// Tests workflows in an application of `defineApp`, and the option `edition` of `testWorkflow`.

import { ClusterManager, defineApp } from '@actor/cluster';
import { ask, durable, memoryStateStore, protocol, silentLogger } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { memory } from '@actor/transport-memory';
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { workflow, type WorkflowOptions, workflows, type Workflows } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';

const edition = { edition: 2027 } as const;
const Job = protocol('job', { run: ask<void, string>() });
const defineJob = (options?: WorkflowOptions) => workflow(Job, () => 'done', options);
const job = defineJob({ strict: true });
const local = () => ({ store: memoryStateStore(), stateLoss: 'accepted' }) as const;

function createNode(): ClusterManager {
  const config = { clusterName: 'c', nodeName: 'a', transport: memory(), logger: silentLogger };
  const cluster = new ClusterManager(config);
  onTestFinished(() => cluster.stop());
  return cluster;
}

test("a run uses the application's store, and its steps don't have the edition's deadline", () => {
  let attempts = 0;
  const host = defineApp(edition, (cluster) => {
    const slow = async (): Promise<string> => {
      attempts += 1;
      await new Promise<void>((resolve) => cluster.system.runtime.after(40_000, resolve));
      return 'done';
    };
    return workflows(
      cluster,
      workflow(Job, (run) => run.step('slow', slow), { strict: true }),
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
  const appWith = (options: object) => defineApp(edition, (cluster) => workflows(cluster, job, options));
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

test('only a workflow that an application hosts must say whether it is strict', () => {
  const start = (options?: WorkflowOptions, own?: object) => () =>
    defineApp(edition, (cluster) => workflows(cluster, defineJob(options), { ...own }))(
      createNode(),
      local(),
    );
  expect(start()).toThrow(/strict is required.*"job".*strict: true.*strict: false/);
  expect(start({}, local())).toThrow(/strict is required/);
  expect(start({ strict: true })).not.toThrow();
  expect(start({ strict: false })).not.toThrow();
  expect(() => workflows(createNode(), defineJob(), local())).not.toThrow();
  expect(() => defineApp(edition, (cluster) => workflows(cluster, Job))(createNode(), local())).not.toThrow();
});

class Money {
  cents = 1;
}
const Till = protocol('till', { typeOf: ask<object, string>() });
const till = durable(Till, { on: { typeOf: (_, value) => value.constructor.name } });

test.each([
  [2027, 'Object'],
  [undefined, 'Money'],
] as const)(
  'with the edition %s, an entity in testWorkflow gets a payload of type %s',
  async (year, type) => {
    await testWorkflow(
      job,
      async (jobs, { entities }) => {
        expect(await entities(Till).get('a').ask.typeOf(new Money())).toBe(type);
        expect(await jobs.get('a').run()).toBe('done');
      },
      { entities: [till], edition: year },
    );
  },
);

test('testWorkflow rejects an unknown edition, and a workflow that the edition would reject', async () => {
  await expect(testWorkflow(job, () => {}, { edition: 2028 as never })).rejects.toThrow(/^edition must be/);
  await expect(testWorkflow(defineJob(), () => {}, edition)).rejects.toThrow(/strict is required/);
});

test('a workflow of an application needs options only for its args', () => {
  const mail = workflow(Job, (_run, _input, sender: string) => sender, { strict: true });
  const app = defineApp(edition, (cluster) => ({
    jobs: workflows(cluster, job),
    mails: workflows(cluster, mail, { args: () => 'ann' }),
  }));
  type Jobs = Workflows<(typeof Job)['messages']>;
  expectTypeOf(app).returns.toEqualTypeOf<{ jobs: Jobs; mails: Jobs }>();
  // @ts-expect-error -- args is missing
  defineApp(edition, (cluster) => workflows(cluster, mail));
  // @ts-expect-error -- args is missing
  defineApp(edition, (cluster) => workflows(cluster, mail, { keepMs: 0 }));
  // @ts-expect-error -- args is wrong
  defineApp(edition, (cluster) => workflows(cluster, mail, { args: () => 1 }));
});
