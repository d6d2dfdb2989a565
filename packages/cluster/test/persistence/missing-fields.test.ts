// Tests the hint for a field that was added to a state without a migration.

import { ask, durable, type Logger, memoryStateStore, protocol, silentLogger } from '@actor/core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { World } from '../world.ts';

const Cart = protocol('cart', { add: ask() });

/** Stores two carts, adds `added` to the initial state, and returns the warnings from loading them again. */
async function warningsAfterAdding(added: object, nodeEnv: string | undefined): Promise<unknown[]> {
  vi.stubEnv('NODE_ENV', nodeEnv);
  const world = new World();
  onTestFinished(() => (vi.unstubAllEnvs(), world.stop()));
  const warnings: unknown[] = [];
  const logger: Logger = {
    ...silentLogger,
    warn: (fields: object | string, message?: string) =>
      void (message?.includes('"migrate"') && warnings.push(fields)),
    child: () => logger,
  };
  let initial = { items: [] as string[] };
  const cart = durable(Cart, {
    state: () => ({ ...initial }),
    on: { add: (ctx) => void ctx.state.items.push('pen') },
  });
  const node = await world.start('a', { joinAddresses: [], logger });
  const carts = node.entities(cart, {
    store: memoryStateStore(),
    stateLoss: 'accepted',
    passivateAfterMs: 1_000,
  });
  const addToAll = () =>
    world.simulation.settle(Promise.all(['ada', 'bob'].map((id) => carts.get(id).ask.add())));
  await addToAll();
  await world.simulation.advance(10_000);
  initial = { ...initial, ...added };
  await addToAll();
  return warnings;
}

test.each(['development', undefined])(
  'with NODE_ENV=%s, a stored state that lacks a new field causes one warning that names migrate',
  async (nodeEnv) => {
    expect(await warningsAfterAdding({ notes: [] }, nodeEnv)).toEqual([
      { key: expect.stringMatching(/^cart\/(ada|bob)$/), fields: ['notes'] },
    ]);
  },
);

test('a new field that starts as undefined causes no warning', async () => {
  expect(await warningsAfterAdding({ coupon: undefined }, 'development')).toEqual([]);
});

test('stored states are not checked for missing fields in production', async () => {
  expect(await warningsAfterAdding({ notes: [] }, 'production')).toEqual([]);
});
