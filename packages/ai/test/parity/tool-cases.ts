// The patterns of the SDK's page on tool usage, and the guide's sub-agent.
import { FinalError } from '@actor/workflow';
import type { Chat } from '@ai-sdk/react';
import {
  type ChatInit,
  dynamicTool,
  isToolUIPart,
  lastAssistantMessageIsCompleteWithApprovalResponses,
  lastAssistantMessageIsCompleteWithToolCalls,
  stepCountIs,
  streamText,
  tool,
  type ToolSet,
  type UIMessage,
} from 'ai';
import { expect } from 'vitest';
import { z } from 'zod';
import type { Reply } from '../providers/wire-formats.ts';
import { ask, type Case, outline, type Page, type Server, stream, untilEnd } from './case.ts';
import { uiStream } from './chatbot-cases.ts';

const inputSchema = z.object({ city: z.string() });
const oslo = { city: 'Oslo' };

/** Makes these calls for the question "one", each group after the results of the previous one. */
export const calling =
  (...groups: string[][]): Case['reply'] =>
  ({ question, results }): Reply => {
    if (!question.includes('one')) return { text: 'Bye.' };
    const names = groups.find((_, index) => groups.slice(0, index).flat().length === results);
    return names ? { tools: names.map((name) => [name, oslo]) } : { text: 'Done.' };
  };

const toolsOf = ({ tools, effect }: Server): ToolSet =>
  tools({
    weather: tool({
      inputSchema,
      execute: ({ city }, call) => effect(call, `weather ${city}`).then(() => ({ sky: 'clear' })),
    }),
    refund: tool({ inputSchema, execute: (_, call) => effect(call, 'refund').then(() => 'refunded') }),
    lookup: dynamicTool({ inputSchema, execute: (_, call) => effect(call, 'lookup').then(() => [1, 2]) }),
    silent: tool({ inputSchema, execute: (_, call) => effect(call, 'silent') }),
    decline: tool({
      inputSchema,
      execute: (): string => {
        throw new FinalError('The shop is closed.');
      },
    }),
    flaky: tool({
      inputSchema,
      execute: (): string => {
        throw new Error('No route to the shop.');
      },
    }),
    confirm: tool({ inputSchema, outputSchema: z.string() }),
    locate: tool({ inputSchema, outputSchema: z.string() }),
  });

export const withTools =
  (options: Parameters<typeof stream>[1] = {}): NonNullable<Case['answer']> =>
  (server) =>
    stream(server, { tools: toolsOf(server), ...options });

const callIn = (tab: Chat<UIMessage>, state: string) =>
  tab.lastMessage?.parts.filter(isToolUIPart).find((part) => part.state === state);

async function answerCall({ until }: Page, tab: Chat<UIMessage>, output: string): Promise<void> {
  await until(() => tab.status === 'ready' && callIn(tab, 'input-available'));
  await tab.addToolOutput({
    tool: 'confirm',
    toolCallId: callIn(tab, 'input-available')?.toolCallId ?? '',
    output,
  });
}

async function decide({ until }: Page, tab: Chat<UIMessage>, approved: boolean): Promise<void> {
  await until(() => tab.status === 'ready' && callIn(tab, 'approval-requested'));
  await tab.addToolApprovalResponse({
    id: callIn(tab, 'approval-requested')?.approval?.id ?? '',
    approved,
    reason: 'I say so.',
  });
}

/** Returns a `use` that asks "one", acts, waits for the end of the answer, and asks "two". */
const interact =
  (init: ChatInit<UIMessage>, act: (page: Page, tab: Chat<UIMessage>) => Promise<unknown>): Case['use'] =>
  async (page) => {
    const tab = page.open(init);
    await tab.sendMessage({ text: 'one' });
    await act(page, tab);
    await untilEnd(page, tab, 'Done.');
    await tab.sendMessage({ text: 'two' });
    return tab;
  };

/** Returns a `use` whose page executes `locate` by itself. */
const locating =
  (
    result: { output: string } | { state: 'output-error'; errorText: string },
    act = async (_page: Page, _tab: Chat<UIMessage>) => {},
  ): Case['use'] =>
  (page) => {
    let current: Chat<UIMessage>;
    const onToolCall: ChatInit<UIMessage>['onToolCall'] = ({ toolCall: { toolName, toolCallId } }) => {
      page.note(toolName);
      if (toolName === 'locate') void current.addToolOutput({ tool: toolName, toolCallId, ...result });
    };
    return interact(
      { ...afterResults, onToolCall },
      act,
    )({ ...page, open: (init) => (current = page.open(init)) });
  };

const afterResults = { sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithToolCalls };
const afterApprovals = { sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses };
const needsApproval = { toolApproval: { refund: 'user-approval', locate: 'user-approval' } } as const;
const turns = (...parts: string[]) => [
  'one',
  [...parts.map((part) => `tool-${part}`), 'Done.'].join(' | '),
  'two',
  'Bye.',
];

export const toolCases: Case[] = [
  {
    name: "a server's tools run in parallel and in several steps",
    reply: calling(['weather', 'refund'], ['silent']),
    answer: withTools(),
    use: ask('one', 'two'),
    shows: turns('weather output-available', 'refund output-available', 'silent output-available'),
  },
  {
    name: "the page continues after a server's tool",
    reply: calling(['weather']),
    answer: withTools({ stopWhen: stepCountIs(1) }),
    use: interact(afterResults, async () => {}),
    shows: turns('weather output-available'),
  },
  {
    name: "a confirmation, a page's tool and a server's tool follow each other",
    reply: calling(['confirm'], ['locate'], ['weather']),
    answer: withTools({ stopWhen: stepCountIs(1) }),
    use: locating({ output: 'Oslo' }, (page, tab) => answerCall(page, tab, 'Yes.')),
    shows: turns('confirm output-available', 'locate output-available', 'weather output-available'),
  },
  {
    name: "a page's tool and a server's tool run in the same step",
    reply: calling(['locate', 'weather']),
    answer: withTools(),
    use: locating({ output: 'Oslo' }),
    shows: turns('locate output-available', 'weather output-available'),
  },
  {
    name: "a page's tool fails",
    reply: calling(['locate']),
    answer: withTools(),
    use: locating({ state: 'output-error', errorText: 'No signal.' }),
    shows: turns('locate output-error'),
  },
  {
    name: "the page sends a tool's output by hand",
    reply: calling(['confirm']),
    answer: withTools(),
    use: interact({}, (page, tab) => answerCall(page, tab, 'Yes.').then(() => tab.sendMessage())),
    shows: turns('confirm output-available'),
  },
  {
    name: "a tool's output goes with the next message",
    reply: calling(['confirm']),
    answer: withTools(),
    async use(page) {
      const tab = await ask('one')(page);
      await answerCall(page, tab, 'Yes.');
      await tab.sendMessage({ text: 'two' });
      return tab;
    },
    shows: ['one', 'tool-confirm output-available', 'two', 'Bye.'],
  },
  {
    name: 'the user approves a tool',
    reply: calling(['refund']),
    answer: withTools(needsApproval),
    use: interact(afterApprovals, (page, tab) => decide(page, tab, true)),
    shows: turns('refund output-available'),
  },
  {
    name: 'the user denies a tool',
    reply: calling(['refund']),
    answer: withTools(needsApproval),
    use: interact(afterApprovals, (page, tab) => decide(page, tab, false)),
    shows: turns('refund output-denied'),
  },
  {
    name: 'the user approves one of two calls, with signed approvals',
    reply: calling(['refund', 'refund']),
    answer: withTools({ ...needsApproval, experimental_toolApprovalSecret: 'a secret of the server' }),
    use: interact(afterApprovals, (page, tab) =>
      decide(page, tab, false).then(() => decide(page, tab, true)),
    ),
    shows: turns('refund output-denied', 'refund output-available'),
  },
  {
    name: 'the server approves and denies by itself',
    reply: calling(['weather', 'refund']),
    answer: withTools({
      toolApproval: { weather: 'approved', refund: { type: 'denied', reason: 'Too late.' } },
    }),
    use: ask('one', 'two'),
    shows: turns('weather output-available', 'refund output-denied'),
  },
  {
    name: "a page's tool needs approval",
    reply: calling(['locate']),
    answer: withTools(needsApproval),
    use: interact({}, async (page, tab) => {
      await decide(page, tab, true);
      const toolCallId = callIn(tab, 'approval-responded')?.toolCallId ?? '';
      await tab.addToolOutput({ tool: 'locate', toolCallId, output: 'Oslo' });
      await tab.sendMessage();
    }),
    shows: turns('locate output-available'),
  },
  {
    name: 'a queued message waits for an approval',
    reply: calling(['refund']),
    answer: withTools(needsApproval),
    async use(page) {
      const tab = page.open({ ...afterApprovals, experimental_queue: true });
      for (const text of ['one', 'two']) await tab.sendMessage({ text });
      await decide(page, tab, true);
      await untilEnd(page, tab, 'Bye.');
      return tab;
    },
    shows: turns('refund output-available'),
  },
  {
    name: 'a tool is dynamic',
    reply: calling(['lookup']),
    answer: withTools(),
    use: ask('one', 'two'),
    shows: turns().with(1, 'dynamic-tool output-available | Done.'),
  },
  {
    name: "a tool's input is shown while it arrives",
    reply: ({ results }) =>
      results > 0
        ? { text: 'Done.' }
        : {
            tools: [
              ['weather', oslo],
              ['lookup', oslo],
            ],
          },
    answer: withTools(),
    async use({ open, note }) {
      const tab = open();
      const partial = new Set<string>();
      tab['~registerMessagesCallback'](() => {
        for (const { type, state, input } of tab.lastMessage?.parts.filter(isToolUIPart) ?? [])
          if (state === 'input-streaming' && input !== undefined) partial.add(type);
      });
      await tab.sendMessage({ text: 'one' });
      note([...partial].toSorted());
      return tab;
    },
    shows: ['one', 'tool-weather output-available | dynamic-tool output-available | Done.'],
  },
  {
    name: "a tool's preliminary result is shown while it runs",
    reply: calling(['search']),
    answer: (server) =>
      stream(server, {
        tools: server.tools({
          search: tool({
            inputSchema,
            async *execute() {
              yield 'searching';
              await server.waitFor('seen');
              yield 'found';
            },
          }),
        }),
      }),
    async use({ open, until, signal }) {
      const tab = open();
      const sending = tab.sendMessage({ text: 'one' });
      await until(() => callIn(tab, 'output-available')?.output === 'searching');
      signal('seen');
      await sending;
      return tab;
    },
    shows: turns('search output-available').slice(0, 2),
  },
  {
    name: 'a tool declines with its own message',
    reply: calling(['decline']),
    answer: withTools(),
    use: ask('one', 'two'),
    shows: turns('decline output-error'),
  },
  {
    name: 'a tool throws an error that leaves its effect unknown',
    reply: calling(['flaky']),
    answer: withTools(),
    use: ask('one', 'two'),
    shows: turns('flaky output-error'),
    // Only the model of this answer gets the message. The page, and so a later answer, has a fixed text.
    differs({ messages, requests }) {
      const text = 'The tool failed, and may have taken effect';
      const replaced = (value: unknown, by: string): unknown =>
        JSON.parse(JSON.stringify(value).replaceAll('Error: No route to the shop.', by));
      return {
        messages: replaced(messages, `${text}.`),
        requests: requests.map((one, index) =>
          replaced(one, index < 2 ? `Error: ${text}: No route to the shop.` : `${text}.`),
        ),
      } as object;
    },
  },
  {
    name: 'the model calls an unknown tool, and one with invalid input',
    reply: ({ question, results }) =>
      question.includes('two')
        ? { text: 'Bye.' }
        : results > 0
          ? { text: 'Done.' }
          : { tools: [['missing'], ['weather', { city: 7 }]] },
    answer: withTools(),
    use: ask('one', 'two'),
    shows: turns('missing output-error', 'weather output-error'),
  },
  {
    name: "a tool's error is redacted for the page",
    reply: calling(['decline']),
    answer: (server) => uiStream(server, { redactToolErrors: true }, { tools: toolsOf(server) }),
    use: ask('one', 'two'),
    shows: turns('decline output-error'),
  },
  {
    name: "a server's call in a truncated response is ended",
    reply: () => ({ tools: [['refund', oslo]], isTruncated: true }),
    answer: withTools(),
    use: ask('one'),
    shows: ['one', 'tool-refund input-available'],
    differs(_, { messages }) {
      expect(messages.map(outline)).toEqual(['one', 'tool-refund output-error']);
      return { messages };
    },
  },
  {
    name: 'two sub-agents run in parallel, and each of their tools takes effect once',
    reply({ question, results }) {
      if (question.includes('one'))
        return results > 0
          ? { text: 'Done.' }
          : {
              tools: [
                ['delegate', oslo],
                ['delegate', { city: 'Rome' }],
              ],
            };
      const city = /Oslo|Rome/.exec(question)?.[0];
      return results > 0 ? { text: `Refunded in ${city}.` } : { tools: [['refund', { city }]] };
    },
    answer(server) {
      const refund = tool({
        inputSchema,
        execute: ({ city }, call) => server.effect(call, `refund ${city}`).then(() => 'ok'),
      });
      const delegate = tool({
        inputSchema,
        execute: ({ city }, { toolCallId }) =>
          streamText({
            model: server.hidden.model(`delegate ${toolCallId}`),
            tools: server.hidden.tools({ refund }),
            stopWhen: stepCountIs(3),
            prompt: `Refund the order in ${city}.`,
          }).text,
      });
      return stream(server, { tools: { delegate } });
    },
    use: ask('one'),
    shows: turns('delegate output-available', 'delegate output-available').slice(0, 2),
  },
];
