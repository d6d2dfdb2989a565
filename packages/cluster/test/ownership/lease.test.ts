import { momentOf } from '@actor/core/plugin';
import { beforeEach, describe, expect, test } from 'vitest';
import { Lease } from '../../src/clustering/ownership/lease.ts';

const clocks = { monotonic: 0, wall: 0 };
const runtime = { monotonicMs: () => clocks.monotonic, wallMs: () => clocks.wall };
const advance = (ms: number): void => {
  clocks.monotonic += ms;
  clocks.wall += ms;
};

let lease: Lease;
beforeEach(() => {
  Object.assign(clocks, { monotonic: 5_000, wall: 1_700_000_000_000 });
  lease = new Lease(runtime, 1_000);
});

describe('a lease', () => {
  test('a lease is not held before it has been granted', () => {
    expect(lease.remainingMs).toBe(0);
  });

  test('a lease is counted from the time of the request, not of the reply', () => {
    const sent = momentOf(runtime);
    advance(900);
    lease.renew(sent);
    expect(lease.remainingMs).toBe(100);
    advance(100);
    expect(lease.remainingMs).toBe(0);
  });

  test('a late reply to an older request does not shorten the lease', () => {
    const first = momentOf(runtime);
    advance(500);
    lease.renew(momentOf(runtime));
    lease.renew(first);
    expect(lease.remainingMs).toBe(1_000);
  });

  test('a lease expires while the machine is suspended and only the wall clock advances', () => {
    lease.renew(momentOf(runtime));
    clocks.wall += 1_000;
    expect(lease.remainingMs).toBe(0);
  });

  test('a lease expires when the wall clock is set back, because that could hide a suspend', () => {
    lease.renew(momentOf(runtime));
    clocks.wall += 3_000;
    clocks.wall -= 5_000;
    expect(lease.remainingMs).toBe(0);
    lease.renew(momentOf(runtime));
    expect(lease.remainingMs).toBeGreaterThan(0);
  });

  test('a lease tolerates small corrections of the wall clock', () => {
    lease.renew(momentOf(runtime));
    advance(100);
    clocks.wall -= 10;
    expect(lease.remainingMs).toBe(900);
  });

  test('a lease is no longer held after drop()', () => {
    lease.renew(momentOf(runtime));
    lease.drop();
    expect(lease.remainingMs).toBe(0);
  });
});
