// The patterns of the SDK's page on streaming custom data.
import {
  createUIMessageStream,
  tool,
  toUIMessageStream,
  type UIMessage,
  type UIMessageStreamWriter,
} from 'ai';
import { z } from 'zod';
import { ask, type Case, type Server, stream } from './case.ts';
import { counting } from './chatbot-cases.ts';
import { calling } from './tool-cases.ts';

/** Returns an answer that writes its own chunks around those of the model. */
const writing =
  (
    write: (writer: UIMessageStreamWriter, server: Server) => Parameters<typeof stream>[1] | void,
  ): NonNullable<Case['answer']> =>
  (server) =>
    createUIMessageStream({
      async execute({ writer }) {
        writer.write({ type: 'start' });
        const result = await stream(server, write(writer, server) ?? {});
        writer.merge(toUIMessageStream({ stream: result.stream, sendStart: false }));
      },
    });

const notingData: Case['use'] = (page) =>
  ask('one')({ ...page, open: () => page.open({ onData: page.note }) });

export const dataCases: Case[] = [
  {
    name: 'data parts and sources are stored with the answer',
    reply: counting,
    answer: writing((writer) => {
      writer.write({ type: 'data-order', data: { number: 7 } });
      writer.write({ type: 'source-url', sourceId: 'a', url: 'https://shop.test/7', title: 'Order 7' });
      writer.write({ type: 'source-document', sourceId: 'b', mediaType: 'text/plain', title: 'Terms' });
    }),
    use: ask('one', 'two'),
    shows: [
      'one',
      'data-order | source-url | source-document | You said one.',
      'two',
      'data-order | source-url | source-document | You said two.',
    ],
  },
  {
    name: 'a data part is updated when the model has finished, and transient parts reach only onData',
    reply: counting,
    answer: writing((writer) => {
      writer.write({ type: 'data-notice', data: 'Started', transient: true });
      writer.write({ type: 'data-order', id: 'a', data: 'loading' });
      return {
        onEnd() {
          writer.write({ type: 'data-order', id: 'a', data: 'shipped' });
          writer.write({ type: 'data-notice', data: 'Finished', transient: true });
        },
      };
    }),
    use: notingData,
    shows: ['one', 'data-order | You said one.'],
  },
  {
    name: "a tool's progress is shown while it runs",
    reply: calling(['ship']),
    answer: writing((writer, { tools, waitFor, effect }) => ({
      tools: tools({
        ship: tool({
          inputSchema: z.object({}),
          async execute(_, call) {
            await effect(call, 'ship');
            for (const percent of [20, 40, 60])
              writer.write({ type: 'data-progress', id: call.toolCallId, data: percent });
            await waitFor('seen');
            for (const percent of [80, 100])
              writer.write({ type: 'data-progress', id: call.toolCallId, data: percent });
            return 'shipped';
          },
        }),
      }),
    })),
    async use({ open, until, signal }) {
      const tab = open();
      const sending = tab.sendMessage({ text: 'one' });
      await until(() => tab.lastMessage?.parts.some((part) => 'data' in part && part.data === 60));
      signal('seen');
      await sending;
      return tab;
    },
    shows: ['one', 'tool-ship output-available | data-progress | Done.'],
  },
  {
    name: 'a tool writes a data part and a source without ids',
    reply: calling(['search']),
    answer: writing((writer, { tools, effect }) => ({
      tools: tools({
        search: tool({
          inputSchema: z.object({}),
          async execute(_, call) {
            await effect(call, 'search');
            writer.write({ type: 'data-hit', data: 'first' });
            writer.write({ type: 'source-url', sourceId: 'a', url: 'https://shop.test/7' });
            return 'found';
          },
        }),
      }),
    })),
    use: ask('one'),
    shows: ['one', 'tool-search output-available | data-hit | source-url | Done.'],
    // The tool executes again if the crash comes between these writes and its result.
    differsAfterCrash({ messages }, durable) {
      if (durable.messages[1]?.parts.length === messages[1]?.parts.length) return {};
      const repeated = ({ parts }: UIMessage) => parts.toSpliced(4, 0, ...parts.slice(2, 4));
      return { messages: messages.map((message) => ({ ...message, parts: repeated(message) })) };
    },
  },
  {
    name: 'an answer is written without a model',
    reply: counting,
    answer: () =>
      createUIMessageStream({
        execute({ writer }) {
          writer.write({ type: 'start', messageMetadata: { from: 'script' } });
          writer.write({ type: 'text-start', id: 'a' });
          writer.write({ type: 'text-delta', id: 'a', delta: 'We are closed.' });
          writer.write({ type: 'text-end', id: 'a' });
          writer.write({ type: 'message-metadata', messageMetadata: { opensAt: 9 } });
        },
      }),
    use: ask('one'),
    shows: ['one', 'We are closed.'],
  },
];
