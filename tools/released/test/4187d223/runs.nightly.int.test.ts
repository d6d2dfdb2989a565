// Moves open runs between 4187d223 and the current code, in a deploy, a rollback and a second deploy. The release starts them as strict
// or as non-strict runs. `run-states.nightly.int.test.ts` moves a single run in each of its states.

import { expect, test } from 'vitest';
import { deploySteps, RollingDeploy } from '../rolling-deploy.ts';
import { type Packages, released } from '../versions.int.ts';

const patiently = { timeoutMs: 300_000 };

test.for([true, false])(
  'each step, call and undo of a run takes effect once, wherever the run moves (strict on the release: %s)',
  { timeout: 900_000 },
  async (isStrict) => {
    /** The idempotency keys under which each effect was attempted. */
    const keys = new Map<string, Set<string>>();
    const workers = new Map<string, Set<Packages>>();
    let isShippingDown = true;
    const deploy = new RollingDeploy(1, (packages, cluster, store) => {
      const { ask, durable, protocol, reliable, tell } = packages.core;
      const { workflow, workflows } = packages.workflow;
      const Till = protocol('till', { add: ask<number, number>() });
      const till = durable(Till, {
        state: () => ({ cents: 0 }),
        on: { add: (ctx, cents) => (ctx.state.cents += cents) },
      });
      const options = { store, shards: 6 };
      const tills = cluster.entities(till, options);
      const add = (id: string, cents: number, key: string) => reliable(tills.get(id)).ask.add(cents, { key });
      const order = workflow(
        protocol('order', { run: ask<void, number>(), next: tell<'add' | 'ship'>() }),
        async (run) => {
          function act(effect: string, key: string): void {
            keys.set(
              `${run.id}: ${effect}`,
              (keys.get(`${run.id}: ${effect}`) ?? new Set<string>()).add(key),
            );
            workers.set(run.id, (workers.get(run.id) ?? new Set<Packages>()).add(packages));
          }
          let parts = 0;
          while ((await run.until('next')).payload === 'add') {
            const part = (parts += 1);
            await run.step('reserve', ({ key }) => act(`reserve ${part}`, key), {
              undo: (_, { undoKey }) => act(`release ${part}`, undoKey),
            });
            // On the release, only a strict run has `entities()`.
            if (isStrict)
              await run
                .entities(Till)
                .get(run.id)
                .ask.add(1, { undo: (_, { entities }) => entities(Till).get(run.id).ask.add(-1) });
            else
              await run.step('charge', ({ key }) => add(run.id, 1, key), {
                undo: (_, { undoKey }) => add(run.id, -1, undoKey),
              });
            await run.sleep('pack', 2_000);
          }
          const ship = ({ key }: { key: string }): void => {
            act('ship', key);
            if (isShippingDown) throw new Error('The carrier is down.');
          };
          await run.step('ship', ship, { retry: { max: 0 } });
          return parts;
        },
        packages === released && isStrict ? { strict: true } : {},
      );
      return { tills, orders: workflows(cluster, order, options) };
    });
    await deploy.start();

    /** The number of parts of each run. */
    const parts = new Map<string, number>();
    const open = new Set<string>();
    const orderOf = (id: string) => deploy.beside('c').orders.get(id);
    async function start(id: string): Promise<void> {
      await deploy.settle(orderOf(id).start(undefined, patiently));
      open.add(id);
    }
    /** Ships the run after a failure and a retry on the next owner, or cancels it. */
    const endings: (() => Promise<void>)[] = [];
    async function end(id: string, isCancelled: boolean): Promise<void> {
      open.delete(id);
      isShippingDown = true;
      await deploy.settle(orderOf(id).tell.next('ship', patiently));
      await expect(deploy.settle(orderOf(id).result(patiently))).rejects.toMatchObject({
        code: 'WORKFLOW_STUCK',
      });
      expect(await deploy.settle(orderOf(id).status(patiently))).toMatchObject({ step: 'ship' });
      endings.push(async () => {
        isShippingDown = false;
        await deploy.settle(
          isCancelled ? orderOf(id).cancel('unwanted', patiently) : orderOf(id).retry(patiently),
        );
        const count = parts.get(id) ?? 0;
        const outcome = await deploy.settle(
          orderOf(id)
            .result(patiently)
            .catch((error: unknown) => error),
        );
        expect(outcome).toEqual(
          isCancelled ? expect.objectContaining({ code: 'WORKFLOW_CANCELLED' }) : count,
        );
        expect(await deploy.settle(deploy.beside('c').tills.get(id).ask.add(0))).toBe(
          isCancelled ? 0 : count,
        );
        const effects = Array.from({ length: count }, (_, at) => at + 1).flatMap((part) =>
          isCancelled ? [`reserve ${part}`, `release ${part}`] : [`reserve ${part}`],
        );
        expect([...keys.keys()].filter((effect) => effect.startsWith(`${id}: `)).toSorted()).toEqual(
          [...effects, 'ship'].map((effect) => `${id}: ${effect}`).toSorted(),
        );
      });
    }

    const firstIds = Array.from({ length: 2 * deploySteps.length }, (_, at) => `first-${at}`);
    for (const id of firstIds) await start(id);
    for (const id of firstIds)
      expect((await deploy.settle(orderOf(id).history())).strict === true).toBe(isStrict);
    for (const [step, [name, packages]] of deploySteps.entries()) {
      await start(`later-${step}`);
      const { orders } = deploy.beside(name);
      const adding = Promise.all([...open].map((id) => orders.get(id).tell.next('add', patiently)));
      for (const id of open) parts.set(id, (parts.get(id) ?? 0) + 1);
      await deploy.simulation.advance(3 * step);
      await deploy.replace(name, packages, step % 2 === 0 ? 'crash' : 'stop');
      await deploy.settle(adding);
      for (const finish of endings.splice(0)) await finish();
      await end(`first-${2 * step}`, false);
      await end(`first-${2 * step + 1}`, true);
    }
    for (const [at, id] of [...open].entries()) await end(id, at % 2 === 0);
    for (const finish of endings) await finish();
    expect([...keys].filter(([, used]) => used.size > 1)).toEqual([]);
    expect(firstIds.slice(6).filter((id) => workers.get(id)?.size !== 2)).toEqual([]);
  },
);
