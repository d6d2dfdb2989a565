// Checks a total against a model after random moves, resets, deletions, restores, rollbacks and recounts.
//
// The model stores with each meter what it has added to each tenant, and exports and restores that with the meter. A
// tenant must have the sum over the present meters, plus what the deleted ones had added when they were deleted. Only a
// tenant has those amounts, so they are restored and deleted with it.
import { defineApp } from '@actor/cluster';
import { live } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import { type TestCluster, testCluster } from '@actor/testkit';
import { expect } from 'vitest';
import { callEveryMatch, manyEntities, total } from '../src/index.ts';
import { device, index, Usage } from './fleet.ts';
import { exportEntity } from './restore.ts';

type ResetOn = 'zero' | 'decrease';
type Fields = { tenant: string; wh: number; amps: number };
/** `serial` tells apart the meters that had the same id. `seenWh` is the reading when the total last saw the meter. */
type Meter = Fields & { serial: number; seenWh: number; added: Record<string, number> };
/** `byMeter` has the last known amount of each serial, and `final` the serials that were deleted with that amount. */
type Tenant = { byMeter: Map<number, number>; final: Set<number>; isDeleted: boolean };

const [ids, tenantIds] = [
  ['m', 'n', 'o'],
  ['a', 'b', 'c'],
];
const newTenant = (): Tenant => ({ byMeter: new Map(), final: new Set(), isDeleted: true });

const hostWith = (resetOn: ResetOn | undefined) =>
  defineApp((cluster) => {
    const usage = total('usage', device, { ...Usage.options, resetOn });
    const totals = (resetOn === undefined ? {} : { usage }) as { usage: typeof usage };
    const meters = manyEntities(cluster, device, { index, totals, shards: 2 });
    const recounts = callEveryMatch(cluster, meters, {
      name: 'recount',
      call: 'recount',
      runs: { shards: 1 },
    });
    return { cluster, meters, recounts };
  });
type Sim = TestCluster<ReturnType<ReturnType<typeof hostWith>>>;

class RepairModel {
  readonly #sim: Sim;
  readonly #random: RandomStream;
  readonly #resetOn: ResetOn;
  readonly #meters = new Map<string, Meter>();
  readonly #tenants = new Map(tenantIds.map((id) => [id, newTenant()]));
  readonly #restores: (() => Promise<void>)[] = [];
  /** The meters that code without the total has changed since the total last saw them. */
  readonly #unseen = new Set<string>();
  readonly #log: string[] = [];
  #needsRecount = false;
  #serials = 0;

  constructor(sim: Sim, random: RandomStream, resetOn: ResetOn) {
    this.#sim = sim;
    this.#random = random;
    this.#resetOn = resetOn;
  }

  async step(): Promise<void> {
    const [id, tenant] = [this.#random.pick(ids), this.#random.pick(tenantIds)];
    const roll = this.#random.below(100);
    if (roll < 48) await this.#change(id, true);
    else if (roll < 55) await this.#delete(id);
    else if (roll < 67) await this.#exportMeter(id);
    else if (roll < 71) await this.#exportTenant(tenant);
    else if (roll < 85) await (this.#restores.length > 0 && this.#random.pick(this.#restores)());
    else if (roll < 87) await this.#deleteTenant(tenant);
    else if (roll < 90) await this.#rollBack();
    else if (roll < 95) await this.#awaitReports();
    else await this.recount();
  }

  async recount(): Promise<void> {
    this.#log.push('recount');
    await this.#sim.sleep(100);
    await this.#sim.app.recounts.get('r').run({ where: {} }, { replace: true });
    for (const meter of this.#meters.values()) this.#see(meter);
    for (const [id, tenant] of this.#tenants)
      for (const serial of new Set([...tenant.byMeter.keys(), ...this.#present().map((one) => one.serial)])) {
        const meter = this.#present().find((one) => one.serial === serial);
        if (meter === undefined) tenant.final.add(serial);
        else if (meter.added[id] || !tenant.final.has(serial)) this.#record(meter, id);
      }
    this.#unseen.clear();
    this.#needsRecount = false;
    await this.#expectExact();
  }

  #present(): Meter[] {
    return [...this.#meters.values()];
  }

  async #expectExact(): Promise<void> {
    for (const [id, { byMeter, isDeleted }] of this.#tenants) {
      const members = this.#present().filter(({ tenant }) => tenant === id);
      const totals = await live(this.#sim.app.meters.totals.usage.get(id)).totals().get();
      expect(totals, `${id} after ${this.#log.join(', ')}`).toEqual({
        count: members.length,
        amps: members.reduce((sum, { amps }) => sum + amps, 0),
        wh: isDeleted ? 0 : [...byMeter.values()].reduce((sum, wh) => sum + wh, 0),
      });
    }
  }

  #record({ serial, added }: Meter, id: string): void {
    this.#tenants.get(id)?.byMeter.set(serial, added[id] ?? 0);
    this.#tenants.get(id)?.final.delete(serial);
  }

  /** Gives the meter's tenant the change since the total last saw the meter. */
  #see(meter: Meter): void {
    const { tenant, wh, seenWh, added } = meter;
    const isReset = this.#resetOn === 'zero' ? wh === 0 : wh < seenWh;
    meter.seenWh = wh;
    if (tenant === '') return;
    added[tenant] = (added[tenant] ?? 0) + wh - (isReset ? 0 : seenWh);
    this.#record(meter, tenant);
    this.#tenants.get(tenant)!.isDeleted = false;
  }

  async #change(id: string, hasTotal: boolean): Promise<void> {
    const random = this.#random;
    const meter = this.#meters.get(id) ?? {
      tenant: '',
      wh: 0,
      amps: 0,
      serial: ++this.#serials,
      seenWh: 0,
      added: {},
    };
    const fields: Fields = {
      tenant: random.chance(0.4) ? random.pick([...tenantIds, '']) : meter.tenant,
      wh: random.chance(0.75) ? meter.wh + 1 + random.below(100) : random.pick([0, meter.wh >> 1]),
      amps: 1 + random.below(9),
    };
    if (fields.wh === meter.wh) fields.wh += 1;
    this.#log.push(`${id}=${Object.values(fields).join('/')}`);
    await this.#sim.app.meters.get(id).ask.change(fields);
    if (hasTotal) this.#see(meter);
    this.#meters.set(id, Object.assign(meter, fields));
    if (hasTotal) this.#see(meter);
    this.#unseen[hasTotal ? 'delete' : 'add'](id);
  }

  /** A deletion makes final what the tenants have, so the recount that a restore needs must come first. */
  async #delete(id: string): Promise<void> {
    if (this.#needsRecount) await this.recount();
    this.#log.push(`delete ${id}`);
    await this.#sim.app.meters.delete(id);
    const meter = this.#meters.get(id);
    if (meter === undefined) return;
    for (const [tenant, { final }] of this.#tenants) if (meter.added[tenant]) final.add(meter.serial);
    this.#meters.delete(id);
  }

  async #exportMeter(id: string): Promise<void> {
    const meter = structuredClone(this.#meters.get(id));
    // A meter that the total has never seen has no identity yet.
    if (meter === undefined || this.#unseen.has(id)) return;
    const name = `${id}#${this.#restores.length}`;
    this.#log.push(`export ${name}`);
    const restore = await exportEntity(this.#sim.app.cluster, 'device', id);
    this.#restores.push(async () => {
      // Replacing another meter deletes it. Which report overrides a final amount first depends on timing.
      const isPlain = this.#meters.get(id)?.serial === meter.serial;
      if (!isPlain || [...this.#tenants.values()].some(({ final }) => final.has(meter.serial)))
        await this.#settle();
      this.#log.push(`restore ${name}`);
      await restore(this.#sim.app.cluster);
      this.#meters.set(id, structuredClone(meter));
      this.#unseen.delete(id);
      this.#needsRecount = true;
    });
  }

  async #exportTenant(id: string): Promise<void> {
    await this.#settle();
    const tenant = structuredClone(this.#tenants.get(id)!);
    if (tenant.isDeleted) return;
    const name = `${id}#${this.#restores.length}`;
    this.#log.push(`export ${name}`);
    const restore = await exportEntity(this.#sim.app.cluster, 'usage', id);
    this.#restores.push(async () => {
      await this.#awaitReports();
      this.#log.push(`restore ${name}`);
      await restore(this.#sim.app.cluster);
      this.#tenants.set(id, structuredClone(tenant));
      this.#needsRecount = true;
    });
  }

  async #deleteTenant(id: string): Promise<void> {
    await this.#settle();
    this.#log.push(`delete ${id}`);
    await this.#sim.app.meters.totals.usage.delete(id);
    this.#tenants.set(id, newTenant());
    this.#needsRecount = true;
  }

  async #rollBack(): Promise<void> {
    await this.#settle();
    this.#log.push('roll back');
    await this.#sim.deploy(hostWith(undefined));
    for (let left = 1 + this.#random.below(6); left > 0; left--) {
      const id = this.#random.pick(ids);
      if (this.#random.chance(0.7)) await this.#change(id, false);
      else {
        this.#log.push(`delete ${id}`);
        await this.#sim.app.meters.delete(id);
        this.#meters.delete(id);
      }
    }
    this.#log.push('redeploy');
    await this.#sim.deploy(hostWith(this.#resetOn));
    this.#needsRecount = true;
  }

  async #awaitReports(): Promise<void> {
    this.#log.push('wait');
    await this.#sim.sleep(62_000);
    if (!this.#needsRecount) await this.#expectExact();
  }

  #settle(): Promise<void> {
    return this.#needsRecount ? this.recount() : this.#awaitReports();
  }
}

export function checkRepairs(seed: number, steps = 80): Promise<void> {
  const resetOn = seed % 2 === 0 ? 'zero' : 'decrease';
  return testCluster(
    { host: hostWith(resetOn), standalone: true, seed, timeoutMs: 36_000_000 },
    async (sim) => {
      const model = new RepairModel(sim, new RandomStream(seed), resetOn);
      for (let step = 0; step < steps; step++) await model.step();
      await model.recount();
    },
  );
}
