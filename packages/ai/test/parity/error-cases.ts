// The patterns of the SDK's pages on error handling.
import { createUIMessageStream, type UIMessage } from 'ai';
import { expect } from 'vitest';
import { ask, type Case, interruptedText, type Outcome, outline, stream } from './case.ts';
import { counting, uiStream } from './chatbot-cases.ts';
import { calling, withTools } from './tool-cases.ts';

/** Fails until the page signals `repaired`. */
const failing =
  (failure: ReturnType<Case['reply']>): Case['reply'] =>
  (prompt, signals) =>
    signals.has('repaired') ? counting(prompt, signals) : failure;
const rejected = failing({ status: 400 });
const brokenOff = failing({ text: 'Half of it', fault: 'error' });
const withoutRetries: Case['answer'] = (server) =>
  stream(server, { model: server.model({ retry: { max: 0 } }) });
const ownText = (): Partial<Outcome> => ({ error: 'The answer failed. Try again.' });

/** Returns a `use` that recovers from the failure of the first answer. */
const recover =
  (act: (tab: Awaited<ReturnType<Case['use']>>) => Promise<void>): Case['use'] =>
  async ({ open, note, signal }) => {
    const tab = open({ onError: () => note('onError'), onFinish: ({ isError }) => note({ isError }) });
    await tab.sendMessage({ text: 'one' });
    note(tab.status);
    signal('repaired');
    await act(tab);
    return tab;
  };
const replaceFailed = recover((tab) => {
  tab.messages = tab.messages.slice(0, tab.lastMessage?.role === 'assistant' ? -2 : -1);
  return tab.sendMessage({ text: 'two' });
});

export const errorCases: Case[] = [
  {
    name: "a provider's error is masked",
    reply: rejected,
    use: ask('one'),
    shows: ['one'],
    differs: ownText,
  },
  {
    name: "onError forwards a provider's message",
    reply: rejected,
    answer: (server) =>
      uiStream(
        server,
        { onError: (error) => (error as Error).message },
        { model: server.model({ includeErrorMessages: true }) },
      ),
    use: ask('one'),
    shows: ['one'],
  },
  {
    name: "onError gets a provider's error without its message by default",
    reply: rejected,
    answer: (server) => uiStream(server, { onError: (error) => (error as Error).message }),
    use: ask('one'),
    shows: ['one'],
    differs: () => ({
      error:
        'AI_APICallError, statusCode 400, type invalid_request_error, requestId req_7. To see the message, set includeErrorMessages.',
    }),
  },
  {
    name: 'onError chooses a text by the status of the error',
    reply: failing({ status: 401 }),
    answer: (server) =>
      uiStream(server, { onError: (error) => `Status ${(error as { statusCode: number }).statusCode}` }),
    use: ask('one'),
    shows: ['one'],
  },
  {
    name: 'a rate limit is retried',
    reply: (prompt, signals) => (prompt.repeats === 0 ? { status: 429 } : counting(prompt, signals)),
    use: ask('one'),
    shows: ['one', 'You said one.'],
  },
  {
    name: 'a stream that breaks off is retried',
    reply: (prompt, signals) =>
      prompt.repeats === 0 ? { text: 'Half of it', fault: 'error' } : counting(prompt, signals),
    answer: (server) => stream(server, { streamRetries: 1 }),
    use: ask('one'),
    shows: ['one', 'Half of it | You said one.'],
    differs(_, { messages }) {
      expect(messages.map(outline)).toEqual(['one', 'You said one.']);
      return { messages };
    },
  },
  {
    name: 'a rejected request is regenerated',
    reply: rejected,
    use: recover((tab) => tab.regenerate()),
    shows: ['one', 'You said one.'],
  },
  {
    name: 'a rejected request is sent again',
    reply: rejected,
    use: recover((tab) => tab.sendMessage()),
    shows: ['one', 'You said one.'],
  },
  {
    name: 'a rejected message is replaced',
    reply: rejected,
    use: replaceFailed,
    shows: ['two', 'You said two.'],
  },
  {
    name: 'the error is cleared, and the conversation goes on',
    reply: rejected,
    use: recover((tab) => (tab.clearError(), tab.sendMessage({ text: 'two' }))),
    shows: ['one', 'two', 'You said two.'],
  },
  {
    name: 'half an answer and its question are replaced',
    reply: brokenOff,
    answer: withoutRetries,
    use: replaceFailed,
    shows: ['two', 'You said two.'],
  },
  {
    name: 'half an answer is regenerated',
    reply: brokenOff,
    answer: withoutRetries,
    use: recover((tab) => tab.regenerate()),
    shows: ['one', 'You said one.'],
  },
  {
    name: 'half an answer is continued',
    providers: ['anthropic', 'openai-chat'],
    reply: brokenOff,
    answer: withoutRetries,
    use: recover((tab) => tab.sendMessage()),
    shows: ['one', 'Half of it | You said one.'],
    differs: interruptedText,
  },
  {
    name: 'an answer that fails after a refund is continued without another',
    reply: (prompt, signals) =>
      prompt.results > 0 && !signals.has('repaired') ? { status: 400 } : calling(['refund'])(prompt, signals),
    answer: withTools(),
    use: recover((tab) => tab.sendMessage()),
    shows: ['one', 'tool-refund output-available | Done.'],
  },
  {
    name: "the server's code throws",
    reply: counting,
    answer() {
      throw new Error('A bug.');
    },
    use: ask('one'),
    shows: ['one'],
    differs: ownText,
  },
  {
    name: "the onError of the server's own stream chooses the text",
    reply: counting,
    answer: () =>
      createUIMessageStream({
        execute() {
          throw new Error('A bug.');
        },
        onError: (error) => `Sorry: ${(error as Error).message}`,
      }),
    use: ask('one'),
    shows: ['one'],
  },
  {
    name: 'onData rejects an answer',
    reply: counting,
    answer: () =>
      createUIMessageStream({ execute: ({ writer }) => writer.write({ type: 'data-order', data: 7 }) }),
    use: (page) =>
      ask('one')({
        ...page,
        open: () =>
          page.open({
            onData() {
              throw new Error('Unexpected data.');
            },
          }),
      }),
    shows: ['one'],
    differs: ({ messages }) => ({
      messages: [...messages, { role: 'assistant', parts: [{ type: 'data-order', data: 7 }] }] as UIMessage[],
    }),
  },
];
