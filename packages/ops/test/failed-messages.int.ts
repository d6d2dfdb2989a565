// A node with many dead letters of different kinds, for the tests of filters and bulk retries.

import { ask, durable, memoryStateStore, protocol, refuse, tell } from '@actor/core';
import { expect } from 'vitest';
import { authenticate, startShopNode } from './shop.int.ts';

type Down = { down: { why: string } };
const Mail = protocol('mail', { send: tell<number, Down>(), remind: tell<number, Down>() });
const Mailing = protocol('mailing', { start: ask<number>(), send: tell<number, Down>() });

export const store = 'mail@a';

/**
 * Starts a node with `count + 2` dead letters. The messages `send(0)` to `send(count - 1)` to `mail/ada` and one
 * `remind` have failed with "<b>SMTP</b> is down", and one `send` to `mailing/bob` with "no list". A retry succeeds
 * unless its payload is in `refused`.
 */
export async function startNodeWithDeadLetters(count: number) {
  const { cluster, url } = await startShopNode({ authenticate });
  const script = { isDown: true, refused: [] as number[], handled: [] as number[] };
  const handle = (value: number): void => {
    if (!script.isDown) script.handled.push(value);
    if (script.isDown || script.refused.includes(value))
      throw refuse(Mail, 'down', { why: '<b>SMTP</b> is down' });
  };
  const mail = durable(Mail, {
    state: () => ({}),
    on: { send: (_, value) => handle(value), remind: (_, value) => handle(value) },
  });
  const mailing = durable(Mailing, {
    state: () => ({}),
    on: {
      start(ctx, total) {
        // These declarations lack the receivers' refusals, so a refused message becomes a dead letter.
        const mails = ctx.outbox(protocol('mail', { send: tell<number>(), remind: tell<number>() }), 'ada');
        for (let value = 0; value < total; value += 1) mails.tell.send(value);
        mails.tell.remind(-1);
        ctx.outbox(protocol('mailing', { send: tell<number>() }), 'bob').tell.send(-2);
      },
      send() {
        throw refuse(Mailing, 'down', { why: 'no list' });
      },
    },
  });
  const options = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
  cluster.entities(mail, options);
  await cluster.entities(mailing, options).get('may').ask.start(count);
  const countLetters = async (after?: number): Promise<number> => {
    const { messages, next } = await cluster.askConsole('deadLetters', { store, after, limit: 100 });
    return messages.length + (next === undefined ? 0 : await countLetters(next));
  };
  await expect.poll(() => countLetters(), { timeout: 20_000 }).toBe(count + 2);
  script.isDown = false;
  return { url, script, countLetters };
}
