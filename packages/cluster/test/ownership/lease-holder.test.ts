import { ActorError, type Consensus, silentLogger } from '@actor/core';
import type { LeaseRenewal } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { beforeEach, describe, expect, test } from 'vitest';
import type { Host } from '../../src/clustering/ownership/host.ts';
import type { LeaseMessage } from '../../src/clustering/ownership/lease-message.ts';
import type { RegistrationResult } from '../../src/clustering/ownership/shard-table.ts';
import type { EntityTypeSpec } from '../../src/clustering/ownership/entity-type-spec.ts';
import { decode, encode, type TableCommand } from '../../src/clustering/ownership/table-command.ts';
import { initialSettingsState } from '../../src/clustering/ownership/agreement.ts';
import { LeaseHolder, type LeaseHolderOptions } from '../../src/clustering/ownership/lease-holder.ts';

const leaseMs = 1_000;
const kind = (name: string): EntityTypeSpec => ({ name, shards: 1, where: {} });

/** A lease holder with a fake leader that replies only when the test tells it to. */
class HostHarness {
  readonly simulation = new Simulation();
  readonly runtime = this.simulation.runtime('a');
  readonly requests: LeaseMessage[] = [];
  /** The value of `isHeld` at each change notification. */
  readonly changes: boolean[] = [];
  readonly warnings: unknown[] = [];
  readonly commands: TableCommand[] = [];
  readonly leaseHolder: LeaseHolder;
  /** The entity types as the shard table has them. */
  readonly agreed = new Map<string, EntityTypeSpec>();
  agreement = initialSettingsState;
  /** Commits are blocked until this promise resolves. */
  committed: Promise<void> = Promise.resolve();
  /** Returns the result of a registration, or throws if the proposal fails. */
  enterResult = (): RegistrationResult => ({ host: 7 });

  constructor(more: Partial<LeaseHolderOptions> = {}) {
    const consensus = {
      leader: () => 'b',
      propose: async (bytes: Uint8Array) => {
        const command = decode<TableCommand>(bytes);
        this.commands.push(command);
        const wrong = command.do === 'enter' && command.kinds.find(({ name }) => name === 'wrong');
        await this.committed;
        const entry: RegistrationResult = wrong ? { conflict: { ...wrong, shards: 9 } } : this.enterResult();
        return { kind: 'committed', index: 7, term: 1, result: encode(entry) };
      },
    } as unknown as Consensus;
    const present = (): number => this.agreement.settings.leaseMs ?? leaseMs;
    this.leaseHolder = new LeaseHolder({
      host: { nodeId: 'a', incarnation: 1, origin: '', metadata: {}, appVersion: '', knows: 1 },
      consensus,
      runtime: this.runtime,
      logger: { ...silentLogger, warn: (fields) => void this.warnings.push(fields) },
      replaces: undefined,
      getAgreedSpec: (name: string) => this.agreed.get(name),
      registered: new Set<string>(),
      channel: { send: (_, message) => this.requests.push(message) > 0 },
      agreement: () => this.agreement,
      get leaseMs() {
        return present();
      },
      sendToSelf: () => {},
      hosts: () => [],
      longestLeaseMs: present,
      onReplaced: () => {},
      onIncarnationTaken: () => {},
      onLeaseChanged: () => this.changes.push(this.leaseHolder.isHeld),
      ...more,
    });
  }

  /** Grants the most recent renewal request. */
  grant(): void {
    const { number = 0 } = this.requests.at(-1) ?? {};
    this.leaseHolder.renewer.handleReply({ kind: 'granted', host: 7, number });
  }
}

let harness: HostHarness;
beforeEach(async () => {
  harness = new HostHarness();
  await harness.leaseHolder.addEntityType(kind('cart'));
});

describe('the lease holder', () => {
  test('renew() requests the lease immediately and restarts the renewal timer', async () => {
    const before = harness.requests.length;
    await harness.simulation.advance(leaseMs / 10);
    harness.leaseHolder.renewer.renew();
    expect(harness.requests).toHaveLength(before + 1);
    await harness.simulation.advance(leaseMs / 5 - 1);
    expect(harness.requests).toHaveLength(before + 1);
  });

  test('a host counts its lease from the time of the request, however late the reply is', async () => {
    await harness.simulation.advance(150);
    harness.grant();
    expect(harness.leaseHolder.isHeld).toBe(true);
    await harness.simulation.advance(leaseMs - 150);
    expect(harness.leaseHolder.isHeld).toBe(false);
  });

  test('the lease holder notifies its listener when the lease expires and when it is regained', async () => {
    harness.grant();
    await harness.simulation.advance(leaseMs);
    harness.grant();
    expect(harness.changes.slice(-3)).toEqual([true, false, true]);
    expect(harness.warnings).toEqual([{ leaseMs }]);
  });

  test('an expired lease is counted once, and a lease that ends with its node is not', async () => {
    let count = 0;
    const host = new HostHarness({ lostLeases: { add: (amount = 1) => void (count += amount) } });
    await host.leaseHolder.addEntityType(kind('cart'));
    host.grant();
    await host.simulation.advance(3 * leaseMs);
    host.grant();
    expect([count, host.leaseHolder.isHeld]).toEqual([1, true]);
    host.leaseHolder.stop();
    await host.simulation.advance(3 * leaseMs);
    expect(count).toBe(1);
  });

  test('a lease that expired while the machine was suspended is reported as lost before it is renewed', async () => {
    harness.grant();
    harness.changes.length = 0;
    // No timers run while the machine is suspended.
    harness.runtime.jump(2 * leaseMs);
    await harness.simulation.advance(leaseMs / 5 + 1);
    harness.grant();
    expect(harness.changes).toEqual([false, true]);
  });

  test('a host that stops before its registration is confirmed has no host id', async () => {
    const late = new HostHarness();
    let commit = (): void => {};
    late.committed = new Promise((resolve) => (commit = resolve));
    const entering = late.leaseHolder.addEntityType(kind('cart'));
    await late.simulation.advance(1);
    late.leaseHolder.stop();
    commit();
    await entering;
    expect(late.leaseHolder.id).toBeUndefined();
  });

  test.each([
    [
      'registration waits for a previous incarnation to be evicted, however long the quorum was lost',
      20_000,
      2_000,
    ],
    ['registration rejects with ACTOR_NAME_TAKEN when a newer process keeps the node id', 0, 50_000],
  ])('%s', async (_, noQuorumMs, outlivedMs) => {
    const late = new HostHarness();
    late.enterResult = () => {
      const nowMs = late.runtime.monotonicMs();
      if (nowMs < noQuorumMs) throw new ActorError('ACTOR_NO_QUORUM', 'Away.', { outcome: 'none' });
      return nowMs < noQuorumMs + outlivedMs ? { outlivedBy: 7 } : { host: 8 };
    };
    const entering = late.simulation.settle(late.leaseHolder.addEntityType(kind('cart')));
    if (noQuorumMs > 0) await entering;
    else await expect(entering).rejects.toMatchObject({ code: 'ACTOR_NAME_TAKEN' });
    expect(late.leaseHolder.id).toBe(noQuorumMs > 0 ? 8 : undefined);
  });

  test('a host registers stateVersions only for entity types above version 1', async () => {
    await harness.leaseHolder.addEntityType(kind('order'), 3);
    const registrations = harness.commands.flatMap((command) =>
      command.do === 'enter' ? [command.host] : [],
    );
    expect(registrations.map((host) => Object.keys(host).includes('stateVersions'))).toEqual([false, true]);
    expect(registrations.at(-1)?.stateVersions).toEqual({ order: 3 });
  });

  test('updating a node’s metadata does not overwrite the cluster’s settings for an entity type', async () => {
    const agreed = { ...kind('cart'), where: { zone: 'b' } };
    harness.agreed.set('cart', agreed);
    harness.leaseHolder.updateMetadata({ load: 1 });
    await harness.simulation.advance(1);
    expect(harness.commands.at(-1)).toMatchObject({ host: { metadata: { load: 1 } }, kinds: [agreed] });
  });

  test('entity types that are added concurrently are registered in at most two commands', async () => {
    const before = harness.commands.length;
    await Promise.all(
      Array.from({ length: 50 }, (_, number) => harness.leaseHolder.addEntityType(kind(`${number}`))),
    );
    expect(harness.commands.length - before).toBeLessThanOrEqual(2);
    expect(harness.commands.at(-1)).toMatchObject({ kinds: { length: 51 } });
  });

  test('a rejected entity type does not fail another one that was added at the same time', async () => {
    const added = await Promise.allSettled(
      ['wrong', 'order'].map((name) => harness.leaseHolder.addEntityType(kind(name))),
    );
    expect(added.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
  });
});

describe('a host whose cluster changes the lease length', () => {
  const agree = (ms: number): void => {
    harness.agreement = { version: 9, settings: { leaseMs: ms }, behind: [7], formerLeaseMs: leaseMs };
  };

  test('a node adopts a new lease length only after the leader has granted a lease of that length', () => {
    agree(5_000);
    harness.grant();
    expect([harness.leaseHolder.renewer.remainingMs, harness.commands.length]).toEqual([leaseMs, 1]);
    harness.leaseHolder.renewer.renew();
    harness.grant();
    expect(harness.leaseHolder.renewer.remainingMs).toBe(5_000);
    expect(harness.commands.at(-1)).toEqual({ do: 'adopt', since: 3, host: 7, version: 9 });
  });

  test('a newly registered node does not use its lease until it has the current cluster-wide settings', async () => {
    harness = new HostHarness();
    harness.enterResult = () => ({ host: 7, version: 9 });
    await harness.leaseHolder.addEntityType(kind('cart'));
    await harness.simulation.advance(leaseMs);
    harness.grant();
    expect(harness.leaseHolder.isHeld).toBe(false);
    agree(300);
    harness.leaseHolder.renewer.renew();
    harness.grant();
    expect(harness.leaseHolder.renewer.remainingMs).toBe(300);
  });
});

describe('a lease holder with a lease table', () => {
  let renewals: { leaseMs: number; finish: (result: LeaseRenewal) => void }[];
  let hosts: Host[];

  beforeEach(async () => {
    [renewals, hosts] = [[], [{ id: 7 } as Host]];
    harness = new HostHarness({
      hosts: () => hosts,
      leaseTable: { renew: (_, ms) => new Promise((finish) => renewals.push({ leaseMs: ms, finish })) },
    });
    await harness.leaseHolder.addEntityType(kind('cart'));
  });

  async function finish(result: LeaseRenewal): Promise<void> {
    renewals.at(-1)?.finish(result);
    await harness.simulation.advance(1);
  }

  test('needs no reply from the leader, and counts the lease from the time of the request', async () => {
    await harness.simulation.advance(99);
    await finish('renewed');
    expect(harness.leaseHolder.renewer.remainingMs).toBe(leaseMs - 100);
  });

  test('waits for a grant if the leader may not use the table', async () => {
    await finish('needs-grant');
    expect(harness.leaseHolder.isHeld).toBe(false);
    harness.grant();
    expect(harness.leaseHolder.isHeld).toBe(true);
  });

  test('asks for no grant if the renewal has failed, because the row would not cover it', async () => {
    await finish('failed');
    expect([harness.requests, harness.leaseHolder.isHeld]).toEqual([[], false]);
  });

  test('registers again instead of using the lease of a host that has been evicted', async () => {
    hosts = [];
    await finish('renewed');
    expect(harness.changes).not.toContain(true);
    expect(harness.commands.map((command) => command.do)).toEqual(['enter', 'enter']);
  });

  test('has one renewal in flight, and sends the next one without delay if it is overdue', async () => {
    await harness.simulation.advance(leaseMs / 2);
    expect(renewals).toHaveLength(1);
    await finish('renewed');
    expect(renewals).toHaveLength(2);
  });

  test('shortens its row only after it has stopped relying on a longer lease', async () => {
    await finish('renewed');
    harness.agreement = { ...harness.agreement, settings: { leaseMs: 100 } };
    for (let count = 0; count < 2; count += 1) {
      harness.leaseHolder.renewer.renew();
      await finish('renewed');
    }
    expect(renewals.map((renewal) => renewal.leaseMs)).toEqual([leaseMs, leaseMs - 1, 100]);
  });
});

describe('a lease holder that withdraws', () => {
  let isWithdrawn = false;
  async function withdraw(more: Partial<LeaseHolderOptions> = {}): Promise<void> {
    isWithdrawn = false;
    harness = new HostHarness({ isWithdrawn: () => isWithdrawn, ...more });
    await harness.leaseHolder.addEntityType(kind('cart'));
    harness.grant();
    isWithdrawn = true;
    harness.leaseHolder.withdraw();
  }

  test('counts its lease as lost', async () => {
    let count = 0;
    await withdraw({ lostLeases: { add: (amount = 1) => void (count += amount) } });
    expect(count).toBe(1);
  });

  test('proposes its departure again after an unknown outcome', async () => {
    await withdraw();
    let failures = 2;
    harness.enterResult = () => {
      if ((failures -= 1) < 0) return { host: 7 };
      throw new ActorError('ACTOR_LEADERSHIP_LOST', 'The leader was replaced.', { outcome: 'unknown' });
    };
    await harness.simulation.advance(5 * leaseMs);
    expect(harness.commands.filter((command) => command.do === 'leave')).toHaveLength(3);
  });

  test('gives up its lease before its shards, and never uses that host again', async () => {
    await withdraw();
    expect([harness.leaseHolder.isHeld, harness.commands.length]).toEqual([false, 1]);
    isWithdrawn = false;
    harness.leaseHolder.resume();
    await harness.simulation.advance(leaseMs);
    expect(harness.commands).toContainEqual({ do: 'leave', host: 7, isWithdrawal: true });
    expect(harness.leaseHolder.id).toBeUndefined();
    harness.enterResult = () => ({ host: 8 });
    await harness.simulation.advance(leaseMs);
    expect(harness.leaseHolder.id).toBe(8);
  });
});
