// Chats: each question is stored once, in order, with a whole answer, whose tool has acted once.
import assert from 'node:assert/strict';
import { chat, stepOf, type StoredMessage } from '@actor/ai';
import { isRefusal, live } from '@actor/core';
import { sleepOn } from '@actor/testkit';
import { createUIMessageStream, jsonSchema, tool } from 'ai';
import { assertOrder, assertTexts } from '../model.ts';
import { Provider } from '../provider.ts';
import type { Row, User } from '../row.ts';

type Act = (key: string, text: string) => Promise<void>;
const textOf = (message: StoredMessage | undefined) =>
  message?.parts.flatMap((part) => (part.type === 'text' ? part.text : [])).join('') ?? '';

const Helpdesk = chat('helpdesk', (turn, act: Act) =>
  createUIMessageStream({
    async execute({ writer }) {
      const text = textOf(turn.messages.at(-1));
      const { file } = turn.tools({
        file: tool({
          inputSchema: jsonSchema<null>({}),
          execute(_, call) {
            writer.write({ type: 'data-status', id: 'status', data: 'filing' });
            return act(stepOf(call).key, text);
          },
        }),
      });
      await file.execute(null, { toolCallId: 'call', messages: [], context: {} });
      writer.write({ type: 'text-start', id: 'text' });
      writer.write({ type: 'text-delta', id: 'text', delta: text });
      writer.write({ type: 'text-end', id: 'text' });
    },
  }),
);
const idOf = (user: User) => `${user}/one`;
const answerFailed = /helpdesk.*an answer failed/;
const waiting = { timeoutMs: 30_000 };

export const chats: Row = {
  feature: 'chats',
  expectedErrors: { restore: [answerFailed], idle: [answerFailed] },
  create(world) {
    const provider = new Provider(world);
    return {
      entityOf: ({ user }) => ({ type: 'helpdesk', id: idOf(user) }),
      hostEarlier: () => ({}),
      host(cluster) {
        const act: Act = async (key, text) => (provider.request(key, text), sleepOn(cluster, 500));
        const desk = Helpdesk.host(cluster, act);
        const transcriptOf = (user: User) =>
          live(desk.get(idOf(user)))
            .transcript()
            .get(waiting);
        const listOf = async (user: User) => (await desk.find({ where: { user } })).items.map(({ id }) => id);
        return {
          async call({ user, id, number, text }) {
            const parts = [{ type: 'text' as const, text }];
            const message: StoredMessage = { id, role: 'user', parts };
            // Ada's first question moves this message into the collection.
            if (user === 'ada' && number === 0 && (await transcriptOf(user)).revision === 0) {
              const size =
                499_990 - JSON.stringify([{ id: 'old', role: 'system', parts, metadata: '' }]).length;
              const old: StoredMessage = { id: 'old', role: 'system', parts, metadata: 'x'.repeat(size) };
              await desk.get(idOf(user)).ask.append([old], waiting);
            }
            for (;;) {
              const { messages, isAnswering, revision: seen } = await transcriptOf(user);
              if (messages.some((one) => one.id === id)) return;
              try {
                if (!isAnswering) return await desk.get(idOf(user)).ask.send({ message, seen }, waiting);
              } catch (error) {
                if (!isRefusal(error, Helpdesk, 'busy')) throw error;
              }
              await sleepOn(cluster, 1_000);
            }
          },
          remove: ({ user }) => desk.delete(idOf(user), waiting),
          async erase(user) {
            for (const id of await listOf(user)) await desk.delete(id, waiting);
          },
          async check(user, calls) {
            const transcript = await transcriptOf(user);
            assert(!transcript.isAnswering, `the chat of ${user} is still answering`);
            const { items: runs } = await desk.runs.find({ where: { label: idOf(user) }, limit: 1_000 });
            for (const { id, state } of runs)
              assert(['done', 'cancelled'].includes(state), `${id} is ${state}`);
            const messages = [...transcript.messages];
            for (let { before } = transcript; before !== undefined;) {
              const page = await desk.get(idOf(user)).ask.older({ before });
              messages.unshift(...page.messages);
              ({ before } = page);
            }
            const questions = messages.filter(({ role }) => role === 'user').map(textOf);
            assertTexts('the chat', questions, calls);
            assertOrder('the chat', questions, calls);
            if (user === 'ada' && calls[0]?.reset === undefined) assert.equal(messages[0]?.id, 'old');
            assert.deepEqual(await listOf(user), messages.length > 0 ? [idOf(user)] : []);
            for (const [at, message] of messages.entries()) {
              const call = calls.find(({ id }) => id === message.id);
              // The export of a chat lacks the run and the feed of an answer in progress.
              if (call === undefined || call.reset?.by === 'restore') continue;
              const answer = messages[at + 1];
              // An answer in progress passes its deadline in the idle days, and must then not look complete.
              if (call.isRepeatedLate && (answer?.role !== 'assistant' || answer.ending === 'failed'))
                continue;
              assert.deepEqual(
                [answer?.role, answer?.ending, answer?.parts.length, textOf(answer)],
                ['assistant', undefined, 2, call.text],
                `the answer to ${call.id} is incomplete`,
              );
            }
            // A restore doesn't cancel the run of a lost question, and an open call asks again after any reset.
            provider.check(
              calls.filter(({ reset }) => reset?.by !== 'restore'),
              ({ outcome, isRepeatedLate }) =>
                outcome === 'stored' ? [isRepeatedLate ? 0 : 1, 1] : [0, outcome === 'lost' ? 1 : 2],
            );
          },
        };
      },
    };
  },
};
