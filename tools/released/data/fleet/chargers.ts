// Chargers with totals for each site, and bulk calls in every phase.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, type Entity, live, protocol } from '@actor/core';
import { callEveryMatch, manyEntities, total } from '@actor/patterns';
import { dayMs, type Environment, never } from '../application.ts';
import { waitUntil } from '../wait-until.ts';

/** `changes` has each current that a bulk call or its undo has set, so it shows a repeated call. */
type State = { site: string; model: string; amps: number; wh: number; changes: number[] };
type Chargers = ReturnType<typeof hostChargers>;

const Charger = protocol('charger', {
  update: ask<Partial<State>>(),
  expire: ask<number>(),
  /** Replies with the previous current. */
  setAmps: ask<number, number>(),
  changes: ask<void, number[]>(),
});

/** These calls hang before version 3. Each is in the second of three waves. */
const hangingCalls = ['running-3 6', 'irreversible-3 6', 'undoing-3 32'];

export const chargersOf = (model: string): string[] => [1, 2, 3, 4, 5].map((number) => `${model}-${number}`);

const chargerEntity = ({ version, calls }: Environment) =>
  durable(Charger, {
    state: (): State => ({ site: '', model: '', amps: 32, wh: 0, changes: [] }),
    on: {
      update: ({ state }, fields) => void Object.assign(state, fields),
      expire: (ctx, afterMs) => ctx.deleteAfter(afterMs),
      async setAmps({ state, entityId }, amps) {
        const [name, previous] = [`${entityId} ${amps}`, state.amps];
        calls.push({ name });
        if (version < 3 && hangingCalls.includes(name)) await never();
        state.amps = amps;
        state.changes.push(amps);
        return previous;
      },
      changes: ({ state }) => [...state.changes],
    },
  });

/** Keeps `manyEntities` from hosting the groups of a total, so that the reports to them stay in the outboxes. */
function withoutGroups(cluster: ClusterManager, name: string): ClusterManager {
  const entities = (entity: Entity, options: never) =>
    entity.protocol.name === name ? cluster.entities(entity.protocol) : cluster.entities(entity, options);
  return new Proxy(cluster, {
    get(target, key) {
      const member: unknown = key === 'entities' ? entities : Reflect.get(target, key);
      return typeof member === 'function' ? (member.bind(target) as unknown) : member;
    },
  });
}

export function hostChargers(cluster: ClusterManager, environment: Environment) {
  const charger = chargerEntity(environment);
  const totalNamed = (name: string) =>
    total(name, charger, {
      by: ({ site }) => site,
      current: { amps: ({ amps }) => amps },
      cumulative: { wh: ({ wh }) => wh },
      resetOn: 'zero',
    });
  const chargers = manyEntities(
    environment.version < 3 ? withoutGroups(cluster, 'late-usage') : cluster,
    charger,
    {
      shards: 2,
      index: { fields: ({ model }) => ({ model }), lists: [['model']] },
      totals: { usage: totalNamed('usage'), lateUsage: totalNamed('late-usage') },
    },
  );
  const bulk = { call: 'setAmps', waveSize: 2, runs: { shards: 2, keepMs: 7 * dayMs } } as const;
  return {
    chargers,
    members: cluster.entities(chargers.protocol),
    throttles: callEveryMatch(cluster, chargers, { ...bulk, name: 'throttle', undo: 'setAmps' }),
    recalls: callEveryMatch(cluster, chargers, { ...bulk, name: 'recall' }),
  };
}

export const reportedWh = async ({ chargers }: Chargers): Promise<number> =>
  (await live(chargers.totals.usage.get('north')).totals().get()).wh;

export async function writeTotals(app: Chargers): Promise<void> {
  const { chargers } = app;
  const readings = { reported: 1, changed: 10, moved: 100, deleted: 1_000, expiring: 10_000 };
  for (const [id, wh] of Object.entries(readings)) {
    await chargers.get(id).ask.update({ site: 'north', wh });
    await app.members.get(id).ask.recount();
  }
  await chargers.get('moved').ask.update({ site: 'south', wh: 150 });
  await chargers.delete('deleted');
  await chargers.get('expiring').ask.expire(2 * dayMs);
  await waitUntil('the reports', async () => (await reportedWh(app)) === 11_111);
}

/** Makes changes that only a reminder will report. */
export async function writeUnreportedChanges({ chargers }: Chargers): Promise<void> {
  await chargers.get('changed').ask.update({ amps: 16, wh: 20 });
  await chargers.get('joined').ask.update({ site: 'north', wh: 100_000 });
}

/** Each bulk call has its own model of chargers, whose name is the id of its run. */
export async function writeBulkCalls(
  { chargers, throttles, recalls }: Chargers,
  hasCalled: (name: string) => Promise<void>,
): Promise<void> {
  const inputOf = (model: string) => ({ where: { model }, payload: 6 });
  for (const model of ['finished', 'undone', 'undoing', 'running', 'irreversible']) {
    await Promise.all(chargersOf(model).map((id) => chargers.get(id).ask.update({ model })));
    await waitUntil(`the index of ${model}`, async () => (await chargers.count({ where: { model } })) === 5);
  }
  await Promise.all(
    ['finished', 'undone', 'undoing'].map((id) => throttles.get(id).run(inputOf(id), { timeoutMs: 60_000 })),
  );
  await throttles.undo('undone');
  // This call ends when the node stops.
  throttles.undo('undoing').catch(() => {});
  await throttles.get('running').start(inputOf('running'));
  await recalls.get('irreversible').start(inputOf('irreversible'));
  for (const name of hangingCalls) await hasCalled(name);
}
