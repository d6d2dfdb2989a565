// Tests the chunks that a running tool produces, and that a replay therefore lacks.
import { FinalError } from '@actor/workflow';
import {
  convertToModelMessages,
  createUIMessageStream,
  stepCountIs,
  streamText,
  tool,
  toUIMessageStream,
} from 'ai';
import type { UIMessage } from 'ai';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { stepOf } from '../src/index.ts';
import { inWorld, outline } from './chat-world.ts';
import { words } from './scripted-model.ts';

type World = Parameters<Parameters<typeof inWorld>[1]>[0];
const alone = { standalone: true };
const text = (call: number, length: number) => words(call, length).join('');
const dataOf = (message: UIMessage | undefined) =>
  (message?.parts ?? []).flatMap((part) => ('data' in part ? [part.data] : []));

/** The tool with index `i` writes `i.0`, `i.1` and `i.2`, with a pause of `i + 1` seconds after each. */
function reportProgress({ code, cluster }: World): void {
  code.answer = (turn, model) =>
    createUIMessageStream({
      async execute({ writer }) {
        const search = tool({
          inputSchema: z.object({ index: z.int() }),
          async execute({ index }, { abortSignal }) {
            for (let done = 0; done < 3 && !abortSignal?.aborted; done++) {
              writer.write({ type: 'data-status', data: `${index}.${done}` });
              await cluster.sleep(1_000 * (index + 1));
            }
            return 'found';
          },
        });
        writer.write({ type: 'data-note', data: 'first' });
        const { stream } = streamText({
          model: turn.model(model),
          tools: turn.tools({ search }),
          messages: await convertToModelMessages(turn.messages),
          stopWhen: stepCountIs(2),
        });
        writer.merge(toUIMessageStream({ stream }));
      },
    });
}

test("a tool's progress reaches the page while the tool runs, also after a parallel tool has ended", () =>
  inWorld(alone, async (world) => {
    reportProgress(world);
    const tab = world.open();
    void tab.sendMessage({ text: '1 search search' });
    await world.until(() => dataOf(tab.lastMessage).includes('0.1'));
    expect(outline(tab.lastMessage).slice(1)).toEqual(['input-available', 'input-available']);
    await world.until(() => dataOf(tab.lastMessage).includes('1.2'));
    expect(outline(tab.lastMessage).slice(1)).toEqual(['output-available', 'input-available']);
  }));

test('a replay that lacks the progress of a finished tool adds all later text, and nothing twice', () =>
  inWorld(alone, async (world) => {
    reportProgress(world);
    const tab = world.open();
    const sending = tab.sendMessage({ text: '6 search' });
    await world.until(() => outline(tab.lastMessage)[2] === text(2, 2));
    await world.cluster.crash();
    await sending;
    for (const answer of [tab.lastMessage, (await world.stored()).messages[1]])
      expect([outline(answer), dataOf(answer)]).toEqual([
        [text(1, 6), 'output-available', text(3, 6)],
        ['first', '0.0', '0.1', '0.2'],
      ]);
  }));

test('after a crash, the progress of neither a repeated nor a finished tool appears twice', () =>
  inWorld(alone, async (world) => {
    reportProgress(world);
    const tab = world.open();
    const sending = tab.sendMessage({ text: '1 search search' });
    await world.until(() => dataOf(tab.lastMessage).includes('1.2'));
    await world.cluster.crash();
    await sending;
    expect(outline(tab.lastMessage)).toEqual([
      text(1, 1),
      'output-available',
      'output-available',
      text(2, 1),
    ]);
    for (const answer of [tab.lastMessage, (await world.stored()).messages[1]])
      expect(dataOf(answer).map(String).toSorted()).toEqual([
        '0.0',
        '0.1',
        '0.2',
        '1.0',
        '1.1',
        '1.2',
        'first',
      ]);
  }));

/** Returns the stored parts of tools that write `same` and their attempt. The first tool fails with these errors. */
async function partsAfter(errors: Error[], question: string): Promise<unknown[]> {
  let parts: unknown[] = [];
  await inWorld({ ...alone, expectedErrors: [/a step failed/] }, async ({ code, cluster, open, stored }) => {
    code.answer = (turn, model) =>
      createUIMessageStream({
        async execute({ writer }) {
          const search = tool({
            inputSchema: z.object({ index: z.int() }),
            async execute({ index }, call) {
              const { attempt } = stepOf(call);
              writer.write({ type: 'source-url', sourceId: `same ${index}`, url: 'https://shop.test' });
              await cluster.sleep(index === 0 ? 1_000 : 500);
              writer.write({ type: 'text-start', id: `own ${index}` });
              writer.write({ type: 'text-delta', id: `own ${index}`, delta: `${index} in ${attempt}` });
              writer.write({ type: 'text-end', id: `own ${index}` });
              await cluster.sleep(200);
              if (index === 0 && attempt <= errors.length) throw errors[attempt - 1]!;
            },
          });
          const messages = await convertToModelMessages(turn.messages);
          const { stream } = streamText({
            model: turn.model(model),
            tools: turn.tools({ search }),
            messages,
          });
          writer.merge(toUIMessageStream({ stream }));
        },
      });
    await open().sendMessage({ text: question });
    const answer = (await stored()).messages[1]?.parts ?? [];
    parts = answer.flatMap((part) => ('sourceId' in part ? part.sourceId : 'text' in part ? part.text : []));
  });
  return parts.slice(1);
}

const down = new Error('The search is down.');

test.each([
  ['fails once', [down], '1 search', ['same 0', '0 in 2']],
  ['always fails', [down, down, down], '1 search', []],
  ['declines', [down, new FinalError('No.')], '1 search', ['same 0', '0 in 2']],
  ['fails beside another', [down], '1 search search', ['same 1', '1 in 1', 'same 0', '0 in 2']],
])('a tool that %s leaves no part of a failed attempt', async (_, errors, question, expected) => {
  expect(await partsAfter(errors, question)).toEqual(expected);
});

test.each([
  ["the application's step", undefined, [2]],
  ['a tool that ignores its timeout', 'search', []],
])('a failed attempt of %s leaves no part', (_, toolName, expected) =>
  inWorld({ ...alone, expectedErrors: [/a step failed/] }, async ({ code, cluster, open, stored }) => {
    code.answer = (turn, model) =>
      createUIMessageStream({
        async execute({ writer }) {
          async function search({ attempt }: { attempt: number }): Promise<void> {
            writer.write({ type: 'data-hit', data: attempt });
            await cluster.sleep(toolName ? 60_000 : 500);
            if (attempt === 1) throw down;
          }
          if (toolName === undefined) await turn.run.step('search', search);
          const tools = {
            search: tool({ inputSchema: z.object({}), execute: (_, call) => search(stepOf(call)) }),
          };
          const { stream } = streamText({
            model: turn.model(model),
            tools: turn.tools(tools, { timeoutMs: 1_000 }),
            messages: await convertToModelMessages(turn.messages),
          });
          writer.merge(toUIMessageStream({ stream }));
        },
      });
    const tab = open();
    await tab.sendMessage({ text: `1 ${toolName ?? ''}`.trim() });
    await cluster.sleep(500);
    expect([(await stored()).messages[1], tab.lastMessage].map(dataOf)).toEqual([expected, expected]);
  }),
);

test('the page shows the preliminary results of a tool, and Stop stores none of them', () =>
  inWorld(alone, async ({ code, cluster, open, until, stored }) => {
    const count = tool({
      inputSchema: z.object({}),
      async *execute(_, { abortSignal }) {
        for (let done = 1; done <= 3; done++) {
          yield done;
          await cluster.sleep(1_000);
          abortSignal?.throwIfAborted();
        }
      },
    });
    code.answer = async (turn, model) =>
      streamText({
        model: turn.model(model),
        tools: turn.tools({ count }),
        messages: await convertToModelMessages(turn.messages),
      });
    const tab = open();
    const call = () => tab.lastMessage?.parts.find((part) => 'toolCallId' in part);
    for (const isStopped of [false, true]) {
      const sending = tab.sendMessage({ text: '1 count' });
      await until(() => call()?.output === 2);
      expect(call()).toMatchObject({ preliminary: true });
      await (isStopped ? tab.stop() : sending);
    }
    const calls = (await stored()).messages.flatMap(({ parts }) =>
      parts.filter((part) => 'toolCallId' in part),
    );
    expect(calls).toMatchObject([{ state: 'output-available', output: 3 }, { state: 'output-error' }]);
    expect(JSON.stringify(calls)).not.toContain('preliminary');
  }));
