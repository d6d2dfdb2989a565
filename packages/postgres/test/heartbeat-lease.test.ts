// The heartbeat lease of the process `a`. The tests play the database and the peer `b`.

import { ActorError, silentLogger } from '@actor/core';
import type { Channel, PeerIdentity } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';

import { ExtensionChannel, type ExtensionMessage } from '../src/heartbeat-lease/extension-channel.ts';
import { PostgresHeartbeatLease } from '../src/heartbeat-lease/heartbeat-lease.ts';
import type { ConfirmedHeartbeat, HeartbeatRow } from '../src/heartbeat-lease/heartbeat-table.ts';

const leaseMs = 3_000;
const unavailable = new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The database is down.');
const peerRow = (beat: number, witnesses = ['a']): HeartbeatRow => ({
  processId: 'b',
  nodeId: 'b',
  leaseMs,
  beat,
  witnesses,
});

/** Returns the channels of `a` and `b`, which deliver messages immediately, and a function that reports their link as down. */
function connect(): readonly [Channel, Channel, () => void] {
  const disconnects: (() => void)[] = [];
  const listeners = new Map<string, Parameters<Channel['receive']>[0]>();
  const channelOf = (own: string, peer: string): Channel =>
    ({
      send: (to, bytes) => {
        listeners.get(to)?.({ nodeId: own } as PeerIdentity, bytes);
        return true;
      },
      receive: (listener) => {
        listeners.set(own, listener);
        return () => {};
      },
      onLink: (listener) => {
        listener({ nodeId: peer } as PeerIdentity, true);
        disconnects.push(() => listener({ nodeId: peer } as PeerIdentity, false));
        return () => {};
      },
    }) as Channel;
  return [channelOf('a', 'b'), channelOf('b', 'a'), () => disconnects.forEach((disconnect) => disconnect())];
}

class Harness {
  readonly simulation = new Simulation();
  readonly lease: PostgresHeartbeatLease;
  readonly warnings: unknown[] = [];
  /** The messages that `b` has received. */
  readonly received: ExtensionMessage[] = [];
  readonly peer: ExtensionChannel;
  readonly disconnect: () => void;
  /** The `confirmed` argument of the last renewal. */
  confirmed: ConfirmedHeartbeat | undefined;
  others: readonly HeartbeatRow[] = [];
  isRenewed = true;
  floor = 7;
  error: Error | undefined;

  constructor() {
    const [own, peer, disconnect] = connect();
    this.disconnect = disconnect;
    this.peer = new ExtensionChannel(
      { channel: () => peer },
      { onMessage: (_, message) => this.received.push(message), onDisconnected: () => {} },
    );
    const logger = { ...silentLogger, warn: (_: unknown, text?: string) => void this.warnings.push(text) };
    this.lease = new PostgresHeartbeatLease({
      context: { nodeId: 'a', runtime: this.simulation.runtime('a'), logger, channel: () => own },
      processId: 'a',
      leaseMs,
      table: {
        insert: async () => {},
        delete: async () => true,
        renew: async (_, confirmed) => {
          this.confirmed = confirmed;
          if (this.error !== undefined) throw this.error;
          return { isRenewed: this.isRenewed, floor: this.floor, others: this.others };
        },
      },
    });
    this.lease.start();
  }

  /** Lets `a` read each of these rows of `b` with one heartbeat. Ends just after the last heartbeat. */
  async read(...rows: readonly (HeartbeatRow | undefined)[]): Promise<void> {
    for (const row of rows) {
      this.others = row === undefined ? [] : [row];
      await this.simulation.advance(1_010 - (this.simulation.nowMs % 1_000));
    }
  }

  /** Returns whether `a` extends the lease of `b`. */
  isExtended(to = 'a'): boolean {
    this.received.length = 0;
    this.peer.send('a', { kind: 'request', number: 1, from: 'b', to });
    return this.received.some(({ kind }) => kind === 'grant');
  }
}

/** Returns a harness in which `a` and `b` are each other's witnesses. */
async function start(): Promise<Harness> {
  const harness = new Harness();
  await harness.simulation.advance(10);
  await harness.read(peerRow(11), peerRow(12), peerRow(13));
  return harness;
}

test('a witness revokes a lease only after 1.2 times its duration without a heartbeat or an extension', async () => {
  const harness = await start();
  const { lease, simulation } = harness;
  harness.disconnect();
  await simulation.advance(3_500);
  expect(await lease.revoke('b')).toBe(false);
  expect(harness.isExtended()).toBe(true);
  await simulation.advance(3_500);
  expect(await lease.revoke('b')).toBe(false);
  await simulation.advance(200);
  expect(await lease.revoke('b')).toBe(true);
});

test.each([
  [Infinity, 6_500, 7_800],
  [0, 3_000, 3_600],
  [3_000, 5_000, 5_400],
  [6_000, 6_500, 7_800],
])(
  'if the connection closes after %d ms, the grace period ends after %i ms and a witness waits for %i ms',
  async (closedMs, graceMs, waitMs) => {
    const harness = await start();
    const { lease, simulation } = harness;
    harness.error = unavailable;
    const elapsedMs = Math.min(closedMs, 6_000);
    await simulation.advance(elapsedMs);
    if (closedMs < Infinity) harness.disconnect();
    expect(elapsedMs + lease.graceRemainingMs).toBeCloseTo(graceMs, -2);
    expect(elapsedMs + lease.revocableInMs('b')).toBeCloseTo(waitMs, -2);
  },
);

test('a process that is not a witness does not revoke a lease', async () => {
  const harness = await start();
  await harness.read(peerRow(14, ['c']));
  await harness.simulation.advance(10_000);
  expect(harness.lease.revocableInMs('b')).toBe(Infinity);
  expect(await harness.lease.revoke('b')).toBe(false);
});

test('a witness that has tried to revoke a lease extends it only after a later heartbeat', async () => {
  const harness = await start();
  await harness.simulation.advance(8_000);
  await harness.lease.revoke('b');
  expect(harness.isExtended()).toBe(false);
  await harness.read(peerRow(13));
  expect(harness.isExtended()).toBe(false);
  await harness.read(peerRow(14));
  expect(harness.isExtended()).toBe(true);
});

test('a process does not extend a lease whose row it has not seen change', async () => {
  const harness = await start();
  await harness.read(undefined, peerRow(14), peerRow(14));
  expect(harness.isExtended()).toBe(false);
});

test('after a failover, a witness revokes a lease only if it has seen a new heartbeat', async () => {
  const harness = await start();
  harness.floor += 1;
  await harness.read(peerRow(13));
  expect(harness.lease.revocableInMs('b')).toBe(Infinity);
  await harness.read(peerRow(14));
  expect(harness.lease.revocableInMs('b')).toBeLessThan(8_000);
});

test('a restarted node ignores requests for its predecessor', async () => {
  expect((await start()).isExtended('the predecessor of a')).toBe(false);
});

test('a renewal names the last confirmed heartbeat, so that the table can detect a lost revocation', async () => {
  const harness = await start();
  harness.error = unavailable;
  await harness.simulation.advance(2_000);
  expect(harness.confirmed).toEqual({ beat: 4, floor: 7 });
});

test('a process whose row was deleted holds no lease until it has told its listeners', async () => {
  const harness = await start();
  const { lease, simulation } = harness;
  const remainingAtNotices: number[] = [];
  lease.subscribe({ onChange: () => {}, onRevoked: () => remainingAtNotices.push(lease.remainingMs) });
  harness.isRenewed = false;
  await simulation.advance(1_000);
  expect(lease.remainingMs).toBe(0);
  harness.isRenewed = true;
  await simulation.advance(3_000);
  expect(remainingAtNotices).toEqual([0]);
  expect(lease.remainingMs).toBeGreaterThan(0);
});

test('a witness counts even if the heartbeat that listed it was not confirmed', async () => {
  const harness = new Harness();
  await harness.simulation.advance(10);
  await harness.read(peerRow(11), peerRow(12));
  expect(harness.lease.remainingMs).toBe(Infinity);
  harness.error = unavailable;
  await harness.simulation.advance(1_000 + leaseMs);
  expect(harness.lease.remainingMs).toBe(0);
});

test('an extension counts from the time of its request', async () => {
  const harness = await start();
  harness.error = unavailable;
  await harness.simulation.advance(1_250);
  const number = harness.received.at(0)?.number ?? 0;
  await harness.simulation.advance(1_000);
  harness.peer.send('a', { kind: 'grant', number, from: 'b', to: 'a' });
  expect(harness.lease.remainingMs).toBeCloseTo(leaseMs - 1_000, -2);
});

test('a witness does not extend a revoked lease whose row is recreated by delayed statements', async () => {
  const harness = await start();
  await harness.simulation.advance(8_000);
  await harness.lease.revoke('b');
  await harness.read(undefined, peerRow(0, []), peerRow(1, []));
  expect(harness.isExtended()).toBe(false);
});

test('a process warns once when its lease expires, and names the option that lengthens the lease', async () => {
  const harness = await start();
  harness.simulation.pause('a', 3_100);
  await harness.simulation.advance(3_100);
  await harness.read(peerRow(20), peerRow(21));
  expect(harness.warnings).toEqual([expect.stringContaining('stallTimeoutMs')]);
});

test('a process warns if it loses access to the table, but not if the database is only unavailable', async () => {
  const harness = await start();
  harness.error = unavailable;
  await harness.read(undefined);
  expect(harness.warnings).toEqual([]);
  harness.error = new ActorError('ACTOR_UNAUTHENTICATED', 'permission denied for table cluster_heartbeat');
  await harness.read(undefined);
  expect(harness.warnings).toEqual([expect.stringContaining('cluster_heartbeat')]);
});
