// Idempotency keys: a repeated call gets its first reply and changes nothing, for as long as the entity promises.
import assert from 'node:assert/strict';
import { ask, durable, protocol, reliable } from '@actor/core';
import { hostWithoutFeature } from '../earlier-code.ts';
import { assertOrder, assertTexts, describeCall } from '../model.ts';
import type { Call, Row } from '../row.ts';

const state = () => ({ texts: [] as string[] });
const register = durable(protocol('register', { add: ask<string, number>(), read: ask<void, string[]>() }), {
  state,
  on: { add: (ctx, text) => ctx.state.texts.push(text), read: (ctx) => ctx.state.texts },
});

export const keys: Row = {
  feature: 'keys',
  create: () => ({
    entityOf: ({ user }) => ({ type: 'register', id: user }),
    hostEarlier: (cluster) => hostWithoutFeature(cluster, 'register', state),
    host(cluster) {
      const registers = cluster.entities(register, { deduplicateForMs: 60 * 86_400_000 });
      const add = ({ user, id, text }: Call) => reliable(registers.get(user)).ask.add(text, { key: id });
      return {
        call: add,
        remove: ({ user }) => registers.delete(user),
        erase: (user) => registers.delete(user),
        async check(user, calls) {
          const texts = await registers.get(user).ask.read();
          assertTexts('the register', texts, calls);
          assertOrder('the register', texts, calls);
          for (const call of calls.filter(({ text }) => texts.includes(text)))
            assert.equal(
              await add(call),
              texts.indexOf(call.text) + 1,
              `${describeCall(call)} got another reply`,
            );
        },
      };
    },
  }),
};
