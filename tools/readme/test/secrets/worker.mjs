// An actor that fails in a worker thread.
import { actor, ask, protocol } from '@actor/core';
import { fail, failure } from './failure.mjs';

export const worker = actor(protocol('worker', { crash: ask(), exit: ask() }), {
  module: import.meta.url,
  state: () => ({ secret: 'MARK_STATE' }),
  on: {
    crash(ctx, payload) {
      ctx.log.warn({ errors: new Set([failure('log-line-of-a-thread', payload)]) }, 'a call failed');
      fail('thread', ctx.state, ctx.headers, payload);
    },
    exit: (_, payload) => new Promise(() => void setTimeout(() => fail('timer-of-a-thread', payload))),
  },
});
