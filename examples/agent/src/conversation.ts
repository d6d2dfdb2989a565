// Stores the transcript, and starts a run for each question.

import { collection, durable, refuse } from '@actor/core';
import { Conversation, type Exchange, interrupted, offsetOf, type Part, Turn } from './protocol.ts';

const History = collection<Exchange>('history');
const lastTool = ({ answer }: Exchange) => answer.findLast((part) => typeof part !== 'string');
const isBusy = ({ status }: Exchange) => status === 'writing' || status === 'stopping';
const runId = (ctx: { entityId: string; state: Exchange }) => `${ctx.entityId}/${ctx.state.turn}`;

export const conversation = durable(Conversation, {
  state: (): Exchange => ({ turn: 0, question: '', answer: [], status: 'done' }),
  apply(state, { part, outcome, ...fields }: Partial<Exchange & { part: Part; outcome: string }>) {
    const { answer } = Object.assign(state, fields);
    const [last, tool] = [answer.at(-1), lastTool(state)];
    if (typeof part === 'string' && typeof last === 'string') answer[answer.length - 1] = last + part;
    else if (part) answer.push(part);
    if (tool && outcome !== undefined) tool.outcome = outcome;
  },
  views: { latest: ({ state }) => state },
  on: {
    send(ctx, question) {
      if (isBusy(ctx.state)) throw refuse(Conversation, 'busy');
      if (ctx.state.turn > 0) ctx.collection(History).append(ctx.copy(ctx.state));
      ctx.record({ turn: ctx.state.turn + 1, question, answer: [], status: 'writing' });
      const subject = ctx.headers?.['subject'];
      ctx
        .outbox(Turn, runId(ctx))
        .start({ conversationId: ctx.entityId }, { subject, onEnd: 'turnEnded', onFailure: 'startFailed' });
    },
    stop(ctx, turn) {
      if (turn !== ctx.state.turn || ctx.state.status !== 'writing') return;
      ctx.record({ status: 'stopping' });
      ctx.outbox(Turn, runId(ctx)).cancel('stopped');
    },
    decide(ctx, { toolCallId, isApproved }) {
      const tool = ctx.state.status === 'writing' ? lastTool(ctx.state) : undefined;
      if (tool?.call.toolCallId !== toolCallId || tool.outcome !== 'needs approval') return;
      ctx.record({ outcome: isApproved ? 'started' : 'denied' });
      ctx.outbox(Turn, runId(ctx)).tell.decide(isApproved);
    },
    async transcript(ctx) {
      const { items } = await ctx.collection(History).range({ reverse: true, limit: 10 });
      const all = [...items.map(({ value }) => value).reverse(), ctx.state];
      // A reply to a step is stored, and may have 100,000 bytes.
      while (all.length > 1 && Buffer.byteLength(JSON.stringify(all)) > 90_000) all.shift();
      return all;
    },
    append(ctx, { turn, offset, text }) {
      if (!isBusy(ctx.state) || turn !== ctx.state.turn || offset !== offsetOf(ctx.state))
        throw refuse(Conversation, 'late');
      ctx.record({ part: text });
    },
    addTool: (ctx, part) => ctx.record({ part }),
    setOutcome(ctx, { toolCallId, outcome }) {
      const tool = lastTool(ctx.state);
      if (tool?.call.toolCallId === toolCallId && tool.outcome === 'started') ctx.record({ outcome });
    },
    startFailed: (ctx) => ctx.record({ status: 'failed' }),
    turnEnded(ctx, end) {
      if (lastTool(ctx.state)?.outcome === 'started') ctx.record({ outcome: interrupted });
      if (end.state === 'done') ctx.record({ status: end.result });
      else ctx.record({ status: ctx.state.status === 'stopping' ? 'stopped' : 'failed' });
    },
  },
});
