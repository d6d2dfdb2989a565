// The patterns of the SDK's page on chatbots.
import { createAnthropic } from '@ai-sdk/anthropic';
import { createOpenAI } from '@ai-sdk/openai';
import {
  convertToModelMessages,
  createUIMessageStream,
  type Tool,
  ToolLoopAgent,
  toUIMessageStream,
} from 'ai';
import { expect } from 'vitest';
import { ask, type Case, interruptedText, outline, type Server, stream, untilEnd } from './case.ts';

/** Answers the questions "one", "two" and "three". */
export const counting: Case['reply'] = ({ question }) => ({
  text: `You said ${question.match(/one|two|three/g)?.at(-1)}.`,
});
const twoTurns = ['one', 'You said one.', 'two', 'You said two.'];
const stalling: Case['reply'] = (prompt, signals) =>
  prompt.question.includes('one') && !signals.has('stopped')
    ? { text: 'Half of it', fault: 'stall' }
    : counting(prompt, signals);
const stopped: Case['differs'] = (plain, durable) => {
  const { messages = [] } = interruptedText(plain, durable);
  return { messages: messages.map((one, index) => (index === 1 ? { ...one, ending: 'stopped' } : one)) };
};
const png = 'iVBORw0KGgo=';
const unused = { baseURL: 'http://127.0.0.1/v1', apiKey: 'test' };

export const uiStream = async (
  server: Server,
  options: Omit<Parameters<typeof toUIMessageStream>[0], 'stream'>,
  more?: Parameters<typeof stream>[1],
) => toUIMessageStream({ stream: (await stream(server, more)).stream, ...options });

export const chatbotCases: Case[] = [
  {
    name: 'a conversation with instructions',
    reply: counting,
    answer: (server) => stream(server, { instructions: 'Be brief.' }),
    use: ask('one', 'two'),
    shows: twoTurns,
  },
  {
    name: 'the status goes from submitted through streaming to ready',
    reply: counting,
    async use({ open, note }) {
      const tab = open();
      tab['~registerStatusCallback'](() => note(tab.status));
      await tab.sendMessage({ text: 'one' });
      return tab;
    },
    shows: twoTurns.slice(0, 2),
  },
  {
    name: 'a deleted message leaves the next prompt',
    reply: counting,
    async use(page) {
      const tab = await ask('one', 'two')(page);
      tab.messages = tab.messages.slice(2);
      await tab.sendMessage({ text: 'three' });
      return tab;
    },
    shows: ['two', 'You said two.', 'three', 'You said three.'],
  },
  {
    name: 'an answer is deleted from the middle',
    reply: counting,
    async use(page) {
      const tab = await ask('one', 'two')(page);
      tab.messages = tab.messages.toSpliced(1, 1);
      await tab.sendMessage({ text: 'three' });
      return tab;
    },
    shows: ['one', 'two', 'You said two.', 'three', 'You said three.'],
  },
  {
    name: 'all messages are cleared',
    reply: counting,
    async use(page) {
      const tab = await ask('one')(page);
      tab.messages = [];
      await tab.sendMessage({ text: 'two' });
      return tab;
    },
    shows: twoTurns.slice(2),
  },
  {
    name: 'an edited message replaces the chat from there',
    reply: counting,
    async use(page) {
      const tab = await ask('one', 'two')(page);
      await tab.sendMessage({ text: 'three', messageId: tab.messages[0]?.id ?? '' });
      return tab;
    },
    shows: ['three', 'You said three.'],
  },
  {
    name: 'the last answer is regenerated',
    reply: (prompt, signals) => (signals.has('again') ? { text: 'Another try.' } : counting(prompt, signals)),
    async use(page) {
      const tab = await ask('one', 'two')(page);
      page.signal('again');
      await tab.regenerate();
      return tab;
    },
    shows: twoTurns.with(3, 'Another try.'),
  },
  {
    name: 'an earlier answer is regenerated',
    reply: (prompt, signals) => (signals.has('again') ? { text: 'Another try.' } : counting(prompt, signals)),
    async use(page) {
      const tab = await ask('one', 'two')(page);
      page.signal('again');
      await tab.regenerate({ messageId: tab.messages[1]?.id ?? '' });
      return tab;
    },
    shows: ['one', 'Another try.'],
  },
  {
    name: 'a stopped answer is regenerated',
    reply: stalling,
    async use({ open, until, signal, note }) {
      const tab = open({ onFinish: ({ isAbort }) => note({ isAbort }) });
      void tab.sendMessage({ text: 'one' });
      await until(() => outline(tab.lastMessage) === 'Half of it');
      await tab.stop();
      signal('stopped');
      await tab.regenerate();
      return tab;
    },
    shows: twoTurns.slice(0, 2),
  },
  {
    name: 'a stopped answer keeps its text for the next prompt',
    providers: ['openai-chat', 'anthropic'],
    reply: stalling,
    async use({ open, until }) {
      const tab = open();
      void tab.sendMessage({ text: 'one' });
      await until(() => outline(tab.lastMessage) === 'Half of it');
      await tab.stop();
      await tab.sendMessage({ text: 'two' });
      return tab;
    },
    shows: twoTurns.with(1, 'Half of it'),
    differs: stopped,
  },
  {
    name: 'queued messages are sent in order, unless they are removed',
    reply: counting,
    async use(page) {
      const tab = page.open({ experimental_queue: true });
      void tab.sendMessage({ text: 'one' });
      await page.until(() => tab.status !== 'ready');
      for (const text of ['three', 'two']) await tab.sendMessage({ text });
      tab.experimental_removeQueuedMessage(tab.experimental_queuedMessages[0]?.id ?? '');
      await untilEnd(page, tab, 'two.');
      return tab;
    },
    shows: twoTurns,
  },
  {
    name: 'a queued message is sent at once',
    providers: ['openai-chat', 'anthropic'],
    reply: stalling,
    async use(page) {
      const tab = page.open({ experimental_queue: true });
      void tab.sendMessage({ text: 'one' });
      await page.until(() => outline(tab.lastMessage) === 'Half of it');
      await tab.sendMessage({ text: 'two' });
      await tab.experimental_sendQueuedMessageNow(tab.experimental_queuedMessages[0]?.id ?? '');
      await untilEnd(page, tab, 'two.');
      return tab;
    },
    shows: twoTurns.with(1, 'Half of it'),
    differs: stopped,
  },
  {
    name: 'onFinish gets the answer and how it has ended',
    reply: ({ question }) => ({ text: 'Some text', isTruncated: question.includes('two') }),
    use: (page) => ask('one', 'two')({ ...page, open: () => page.open({ onFinish: page.note }) }),
    shows: ['one', 'Some text', 'two', 'Some text'],
  },
  {
    name: 'a request has a body, and a message has metadata',
    reply: counting,
    answer: (server) =>
      stream(server, { instructions: JSON.stringify([server.body, server.messages[0]?.metadata]) }),
    async use({ open }) {
      const tab = open();
      await tab.sendMessage({ text: 'one', metadata: { sentAt: 7 } }, { body: { tone: 'dry' } });
      await tab.regenerate({ body: { tone: 'warm' } });
      return tab;
    },
    shows: twoTurns.slice(0, 2),
  },
  {
    name: 'an answer has metadata with its usage',
    reply: counting,
    answer: (server) =>
      uiStream(server, {
        originalMessages: server.messages,
        messageMetadata: ({ part }) =>
          part.type === 'start'
            ? { model: 'mock' }
            : part.type === 'finish'
              ? { usage: part.totalUsage }
              : undefined,
      }),
    use: ask('one', 'two'),
    shows: twoTurns,
  },
  {
    name: 'an agent writes the answer',
    reply: counting,
    answer: async ({ model, messages }) =>
      new ToolLoopAgent({ model: model(), instructions: 'Be brief.' }).stream({
        messages: await convertToModelMessages(messages),
      }),
    use: ask('one', 'two'),
    shows: twoTurns,
  },
  {
    name: 'reasoning is shown, and returns to the provider with its signature',
    providers: ['anthropic', 'openai-responses'],
    reply: (prompt, signals) => ({ ...counting(prompt, signals), reasoning: 'Let me think.' }),
    use: ask('one', 'two'),
    shows: ['one', 'reasoning | You said one.', 'two', 'reasoning | You said two.'],
  },
  {
    name: 'reasoning is hidden',
    providers: ['anthropic', 'openai-responses'],
    reply: (prompt, signals) => ({ ...counting(prompt, signals), reasoning: 'Let me think.' }),
    answer: (server) => uiStream(server, { sendReasoning: false }),
    async use({ open, note }) {
      const tab = open();
      tab['~registerMessagesCallback'](
        () => outline(tab.lastMessage).includes('reasoning') && note('revealed'),
      );
      await tab.sendMessage({ text: 'one' });
      return tab;
    },
    shows: twoTurns.slice(0, 2),
  },
  {
    name: 'sources are shown',
    providers: ['openai-chat', 'openai-responses'],
    reply: () => ({ text: 'It is low tide.', source: 'https://tides.test/' }),
    answer: (server) => uiStream(server, { sendSources: true }),
    use: ask('one'),
    shows: ['one', 'It is low tide. | source-url'],
  },
  {
    name: "a provider's own search returns to it in the next prompt",
    providers: ['anthropic'],
    reply: ({ question }) => ({
      text: 'Low tide.',
      ...(question.includes('one') && { source: 'https://tides.test/' }),
    }),
    answer: (server) =>
      uiStream(
        server,
        { sendSources: true },
        { tools: server.tools({ web_search: createAnthropic(unused).tools.webSearch_20250305() as Tool }) },
      ),
    use: ask('one', 'two'),
    shows: ['one', 'tool-web_search output-available | source-url | Low tide.', 'two', 'Low tide.'],
  },
  {
    name: 'a provider generates an image',
    providers: ['openai-responses'],
    reply: () => ({ text: 'Here it is.', image: png }),
    answer: (server) =>
      stream(server, { tools: server.tools({ draw: createOpenAI(unused).tools.imageGeneration() }) }),
    use: ask('one'),
    shows: ['one', 'tool-draw output-available | Here it is.'],
  },
  {
    name: 'an answer has a file',
    reply: counting,
    answer: (server) =>
      createUIMessageStream({
        async execute({ writer }) {
          writer.write({ type: 'file', mediaType: 'image/png', url: `data:image/png;base64,${png}` });
          writer.merge(await uiStream(server, { sendStart: false }));
        },
      }),
    use: ask('one'),
    shows: ['one', 'file | You said one.'],
  },
  {
    name: 'a message has an attachment',
    reply: counting,
    async use({ open }) {
      const tab = open();
      const url = `data:image/png;base64,${png}`;
      await tab.sendMessage({
        text: 'one',
        files: [{ type: 'file', filename: 'a.png', mediaType: 'image/png', url }],
      });
      await tab.sendMessage({ text: 'two' });
      return tab;
    },
    shows: twoTurns.with(0, 'file | one'),
  },
  {
    name: 'an attachment with a URL is refused',
    reply: counting,
    async use({ open }) {
      const tab = open();
      await tab.sendMessage({
        text: 'one',
        files: [{ type: 'file', mediaType: 'image/png', url: 'https://photos.test/a.png' }],
      });
      tab.messages = tab.status === 'error' ? [] : tab.messages;
      return tab;
    },
    shows: ['file | one', 'You said one.'],
    differs: () => ({
      messages: [],
      requests: [],
      status: 'error',
      error: expect.stringMatching(/url|attachment/i) as string,
    }),
  },
];
