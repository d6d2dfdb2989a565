// Tests that each log line about an entity has its type and id.

import { ask, durable, type Logger, memoryStateStore, protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';

const Wallet = protocol('wallet', {
  fail: ask(),
  work: ask(),
  log: ask(),
  hang: tell(),
  send: ask(),
  credit: tell(),
});

test('the lines of the actor, the inbox and the node name the type and id of an entity, each once', async () => {
  const lines = new Map<string, (readonly [string, unknown])[]>();
  const loggerWith = (bound: (readonly [string, unknown])[]): Logger => {
    const log = (fields: object | string, message = ''): void =>
      void lines.set(message, [...bound, ...Object.entries(fields)]);
    const child = (more: object): Logger => loggerWith([...bound, ...Object.entries(more)]);
    return { trace: log, debug: log, info: log, warn: log, error: log, child };
  };
  const bug = (): never => {
    throw new Error('a bug');
  };
  const wallet = durable(Wallet, {
    state: () => ({}),
    handlerTimeoutMs: Infinity,
    on: {
      fail: bug,
      work: (ctx) => ctx.afterCommit(async () => bug()),
      log: (ctx) => ctx.log.info({}, 'a line of the application'),
      hang: async () => new Promise<void>(() => {}),
      send: (ctx) => ctx.outbox(Wallet, 'shop/ada').tell.credit(),
      credit: bug,
    },
  });
  const world = new World();
  const { simulation } = world;
  const cluster = await world.start('a', { joinAddresses: [], logger: loggerWith([]) });
  const ada = cluster.entities(wallet, { store: memoryStateStore(), stateLoss: 'accepted' }).get('shop/ada');
  for (const name of ['fail', 'work', 'log', 'send'] as const)
    await simulation.settle(ada.ask[name]().catch(() => {}));
  await simulation.advance(1_000);
  ada.tell.hang();
  await simulation.advance(120_000);
  for (const message of [
    'actor failed',
    'a function that runs after the commit failed',
    'a line of the application',
    'failed to handle an outbox message; it will be retried',
    'a handler has been running for a long time and is blocking the mailbox of its actor',
  ])
    expect(
      lines.get(message)?.filter(([key]) => key.startsWith('entit')),
      message,
    ).toEqual([
      ['entities', 'wallet'],
      ['entity', 'shop/ada'],
    ]);
  expect(lines.get('actor failed')).toContainEqual(['actor', 'shop/ada']);
});
