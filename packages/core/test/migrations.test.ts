// Lines that are marked with @ts-expect-error must not compile. `tsc -p tsconfig.test.json` checks them.

import { describe, expect, test } from 'vitest';

import { versionAfter } from '../src/contract/migrations.ts';
import { ask, durable, type DurableDefinition, protocol } from '../src/index.ts';

const Auction = protocol('auction', { bid: ask<number, number>() });
const on = { bid: (_: unknown, amount: number): number => amount };

interface Bids {
  readonly bids: number;
  readonly history: readonly number[];
}
const state = (): Bids => ({ bids: 0, history: [] });

describe('migrations', () => {
  test('the state version starts at 1, and a migration from version N raises it to N + 1', () => {
    expect([undefined, {}, { 1: {} }, { 1: {}, 2: {} }, { 4: {} }].map(versionAfter)).toEqual([
      1, 1, 2, 3, 5,
    ]);
  });

  test('each migration step must return the input type of the next, and the last one the current state', () => {
    const steps = {
      1: { state: (old: { count: number }) => ({ bids: old.count }) },
      2: { event: (old: number) => ({ amount: old }) },
      3: { state: (old: { bids: number }) => ({ ...old, history: [] }) },
    };
    expect(durable(Auction, { state, on, migrate: steps }).definition.migrate).toBe(steps);
    // @ts-expect-error -- the current state also has a history
    durable(Auction, { state, on, migrate: { 1: { state: (old: { bids: number }) => old } } });
    durable(Auction, {
      state,
      on,
      migrate: {
        // @ts-expect-error -- the next step expects a count
        1: { state: (old: number) => ({ bids: old }) },
        2: { state: (old: { count: number }) => ({ bids: old.count, history: [] }) },
      },
    });
  });

  test('migrations can be part of a separately declared definition', () => {
    const definition: DurableDefinition<typeof Auction.messages, Bids, void> = {
      state,
      on,
      migrate: { 1: { state: (old: Bids) => old } },
    };
    expect(versionAfter(durable(Auction, definition).definition.migrate)).toBe(2);
  });

  test.each([
    ['a gap', { 1: {}, 3: {} }, 'migrate.2'],
    ['a version that is not a number', { one: {} }, 'migrate'],
    ['a version below 1', { 0: {} }, 'migrate'],
    ['a step that is not a function', { 2: { state: 'history' } }, 'migrate.2'],
  ])('durable() rejects migrations with %s', (_, migrate, path) => {
    expect(() => durable(Auction, { state, on, migrate } as never)).toThrow(
      expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID', details: expect.objectContaining({ path }) }),
    );
  });
});
