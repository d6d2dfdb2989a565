// Tests that the failure of a test describes each dead letter.

import assert from 'node:assert/strict';
import { defineApp } from '@actor/cluster';
import { ask, durable, protocol, refuse, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { type TestCluster, testCluster } from '../src/index.ts';
import { describeDeadLetters } from '../src/waiting-messages.ts';

const Wallet = protocol('wallet', {
  send: ask<{ to: string; cents: number }>(),
  credit: tell<number, { tooMuch: { limit: number } }>(),
  balance: ask<void, number>(),
});
const wallet = durable(Wallet, {
  state: () => ({ cents: 0 }),
  on: {
    // @ts-expect-error -- A JavaScript caller can omit onFailure.
    send: (ctx, { to, cents }) => ctx.outbox(Wallet, to).tell.credit(cents),
    credit(ctx, cents) {
      if (cents > 100) throw refuse(Wallet, 'tooMuch', { limit: 100 });
      ctx.state.cents += cents;
    },
    balance: (ctx) => ctx.state.cents,
  },
});
const host = defineApp((cluster) => cluster.entities(wallet));
const sendTooMuch = (t: TestCluster<ReturnType<typeof host>>, to: string) =>
  t.app.get('ada').ask.send({ to, cents: 500 });
const letterTo = (id: string) =>
  `"credit" from wallet/ada to wallet/${id} was refused with "tooMuch" {"limit":100}`;

test('a dead letter fails the test with its message, sender, receiver and reason', async () => {
  const run = testCluster({ host, standalone: true }, (t) => sendTooMuch(t, 'bob'));
  await expect(run).rejects.toThrow(`the outbox has 1 dead letter(s): ${letterTo('bob')}`);
});

test('a pattern for one dead letter excuses no other', async () => {
  const run = testCluster({ host, standalone: true, expectedErrors: [/to wallet\/bob/] }, async (t) => {
    await sendTooMuch(t, 'bob');
    await sendTooMuch(t, 'eve');
  });
  await expect(run).rejects.toThrow(letterTo('eve'));
  await expect(run).rejects.not.toThrow(letterTo('bob'));
});

test('the failure of an assertion names the dead letter that may explain it', async () => {
  const run = testCluster({ host, standalone: true }, async (t) => {
    await sendTooMuch(t, 'bob');
    await t.drainOutbox();
    assert.equal(await t.app.get('bob').ask.balance(), 500, 'the money is missing');
  });
  await expect(run).rejects.toThrow('the money is missing');
  await expect(run).rejects.toThrow(letterTo('bob'));
});

test('a dead letter that a wrapper of the store has encrypted is named by its sender', async () => {
  const queue = { read: async () => [{ sender: 'wallet/ada', content: Uint8Array.of(1, 200, 7) }] };
  expect(await describeDeadLetters([{ queue } as never])).toEqual([
    "a message from wallet/ada, whose content the test can't read",
  ]);
});
