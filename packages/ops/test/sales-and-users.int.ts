// Nodes with stuck runs or with users, for the browser tests of the console's outcomes.

import { ask, durable, memoryStateStore, protocol, refuse, tell } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { expect } from 'vitest';
import { z } from 'zod';
import { startShopNode } from './shop.int.ts';

export const patiently = { timeout: 30_000 };
export const storage = () => ({ store: memoryStateStore(), stateLoss: 'accepted' }) as const;

/** Starts a node whose runs `s0`, `s1` and so on have paid, and are stuck at their next step. */
export async function startSales(count: number, access: Parameters<typeof startShopNode>[0] = 'dev') {
  const { url, cluster } = await startShopNode(access);
  const script = { undo: (): unknown => undefined };
  const sale = workflow(protocol('sale', { run: ask() }), async (run) => {
    const retry = { max: 0 };
    await run.step('reserve', () => 1, { retry, undo: async () => void (await script.undo()) });
    await run.step('pay', () => 2, { undo: () => {} });
    await run.step('ship', () => Promise.reject(new Error('The carrier is down')), { retry });
  });
  const sales = workflows(cluster, sale, storage());
  await Promise.all(Array.from({ length: count }, (_, at) => sales.get(`s${at}`).start()));
  const countIn = (state: 'stuck' | 'cancelled') => sales.count({ where: { state } });
  await expect.poll(() => countIn('stuck'), patiently).toBe(count);
  return { url, cluster, sales, script, countIn };
}

/** Starts a node with the user `u7`. */
export async function startUsers() {
  const { url, cluster } = await startShopNode('dev');
  const Profile = z.object({
    email: z.string(),
    points: z.bigint().optional(),
    address: z.object({ city: z.string(), zone: z.enum(['a', 'b']) }).optional(),
  });
  const User = protocol('user', {
    save: ask<z.infer<typeof Profile>, unknown>(Profile),
    credit: tell<number, { tooMuch: void }>(z.number()),
  });
  const user = durable(User, {
    state: () => ({ email: '', credit: 0 }),
    on: {
      save: ({ state }, profile) => ((state.email = profile.email), profile),
      credit({ state }, amount) {
        if (amount > 100) throw refuse(User, 'tooMuch');
        state.credit += amount;
      },
    },
  });
  const index = {
    fields: (state: { email: string; credit: number }) => state,
    lists: [['email'], ['credit']],
  } as const;
  const users = cluster.entities(user, { ...storage(), index });
  await users.get('u7').ask.save({ email: 'u7@example.com' });
  return { url, users };
}
