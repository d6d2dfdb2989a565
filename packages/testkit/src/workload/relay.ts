// An actor that handles an ask by asking another relay actor.

import { type Actor, actor } from '@actor/core';
import { Relay, type RelayMessages } from './contract.ts';
import { type OperationArgs, ActorOperations } from './actor-operations.ts';
import { runRecorded } from './worker.ts';

export const relay: Actor<RelayMessages, ActorOperations, OperationArgs> = actor(Relay, {
  state: (args: OperationArgs) => new ActorOperations(args, 'relay'),
  on: {
    pass: (ctx, { id, hops, timeoutMs }) =>
      runRecorded(ctx, id, async () => {
        const { state, signal } = ctx;
        // Reply even if the next hop fails.
        if (hops > 0)
          await state.sendRelayedAsk(hops - 1, { timeoutMs: timeoutMs * 0.8, signal }).catch(() => {});
        return id;
      }),
  },
});
