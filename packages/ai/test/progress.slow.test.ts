// Tests the chunks that a running tool produces, and that a replay therefore lacks.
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

test('after a crash, the progress of a repeated tool is shown, and that of a finished one is not repeated', () =>
  inWorld(alone, async (world) => {
    reportProgress(world);
    const tab = world.open();
    const sending = tab.sendMessage({ text: '1 search search' });
    await world.until(() => dataOf(tab.lastMessage).includes('1.2'));
    await world.cluster.crash();
    await world.until(() => dataOf(tab.lastMessage).filter((one) => one === '1.1').length === 2);
    expect(outline(tab.lastMessage).slice(1)).toEqual(['output-available', 'input-available']);
    await sending;
    expect(outline(tab.lastMessage)).toEqual([
      text(1, 1),
      'output-available',
      'output-available',
      text(2, 1),
    ]);
    expect(dataOf(tab.lastMessage).filter((one) => String(one).startsWith('0.'))).toEqual([
      '0.0',
      '0.1',
      '0.2',
    ]);
  }));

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
