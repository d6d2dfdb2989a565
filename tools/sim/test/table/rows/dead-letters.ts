// Dead letters: `status` reports them, and each is applied once when the operator retries it.
import { ask, durable, protocol, refuse, reliable, tell } from '@actor/core';
import { hostWithoutFeature } from '../earlier-code.ts';
import { assertTexts, timesStoredElsewhere } from '../model.ts';
import type { Row } from '../row.ts';

const Depot = protocol('depot', { store: tell<string, { closed: void }>(), read: ask<void, string[]>() });
const depot = durable(Depot, {
  state: (_: { isOpen: boolean }) => ({ texts: [] as string[] }),
  on: {
    store(ctx, text) {
      if (!ctx.args.isOpen) throw refuse(Depot, 'closed');
      ctx.state.texts.push(text);
    },
    read: (ctx) => ctx.state.texts,
  },
});

const state = () => ({ sent: 0 });
const courier = durable(protocol('courier', { send: ask<string>() }), {
  state,
  on: {
    send(ctx, text) {
      ctx.state.sent += 1;
      // This declaration lacks the depot's refusal, so a refused message becomes a dead letter.
      ctx.outbox(protocol('depot', { store: tell<string>() }), ctx.entityId).tell.store(text);
    },
  },
});

export const deadLetters: Row = {
  feature: 'dead-letters',
  expectedErrors: { always: [/^depot.*dead letter/] },
  create({ operator }) {
    const gate = { isOpen: false };
    return {
      entityOf: ({ user }) => ({ type: 'courier', id: user }),
      hostEarlier: (cluster) => hostWithoutFeature(cluster, 'courier', state),
      repairs: [
        {
          problem: /in the store of \S+ failed and will not be retried/,
          run() {
            gate.isOpen = true;
            return operator.run('work retry --all --type depot --yes');
          },
        },
      ],
      host(cluster) {
        const depots = cluster.entities(depot, { args: () => gate });
        const couriers = cluster.entities(courier);
        return {
          call: ({ user, id, text }) => reliable(couriers.get(user)).ask.send(text, { key: id }),
          remove: ({ user }) => couriers.delete(user),
          async erase(user) {
            const list = await operator.run('outbox dead-letters depot --all --json');
            const { messages } = JSON.parse(list) as { messages: { messageId: string; receiver: string }[] };
            for (const { messageId, receiver } of messages)
              if (receiver === `depot/${user}`) await operator.run(`outbox delete depot ${messageId}`);
            await Promise.all([couriers.delete(user), depots.delete(user)]);
          },
          check: async (user, calls) =>
            assertTexts('the depot', await depots.get(user).ask.read(), calls, timesStoredElsewhere),
        };
      },
    };
  },
};
