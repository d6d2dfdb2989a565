// Tests the approvals of a chat that doesn't know who executes its calls, as one that df220638 has stored.
import { ask, durable, protocol } from '@actor/core';
import { convertToModelMessages, streamText, tool } from 'ai';
import { expect, test } from 'vitest';
import { z } from 'zod';
import type { State } from '../src/chat-state.ts';
import { inWorld, outline } from './chat-world.ts';

type World = Parameters<Parameters<typeof inWorld>[1]>[0];

const alone = { standalone: true };
const failing = { ...alone, expectedErrors: [/an answer failed/] };
const toolCallId = 'call-1-0';
const eraser = durable(protocol('support', { erase: ask() }), {
  state: (): State => ({ json: '[]', revision: 0 }),
  on: { erase: ({ state }) => void delete state.pageCalls },
});

async function waitForApproval({ cluster, deploy, open }: World, toolName: string): Promise<void> {
  const tab = open();
  await tab.sendMessage({ text: `1 ${toolName}` });
  await tab.dispose();
  await cluster.sleep(1_000);
  const { app } = await cluster.deploy((node, store) => node.entities(eraser, { store }));
  await app.get('ada/one').ask.erase();
  await deploy();
}

async function respond({ ref, stored, until }: World, response: object): Promise<string[]> {
  await ref().ask.send({ responses: [{ toolCallId, ...response } as never] }, { timeoutMs: 60_000 });
  await until(async () => !(await stored()).isAnswering);
  return outline((await stored()).messages[1]).slice(1);
}

const output = (value: string) => ({ state: 'output-available', output: value, approval: {} });

test("a page's tool takes its output, although the application reads the messages before it declares the tools", () =>
  inWorld(alone, async (world) => {
    await waitForApproval(world, 'track');
    world.code.answer = async (turn, model) =>
      streamText({
        messages: await convertToModelMessages(turn.messages),
        model: turn.model(model),
        tools: turn.tools({ track: tool({ inputSchema: z.object({}) }) }),
      });
    expect(await respond(world, output('Oslo'))).toEqual(['output-available', expect.any(String)]);
    expect(JSON.stringify(world.script.calls.at(-1)?.prompt)).toContain('Oslo');
    expect(JSON.stringify(await world.stored())).toContain('Oslo');
  }));

test("a page's tool takes its output after the approval was sent alone", () =>
  inWorld(failing, async (world) => {
    await waitForApproval(world, 'track');
    await respond(world, { state: 'approval-responded', approved: true });
    expect(await respond(world, output('Oslo'))).toEqual(['output-available', expect.any(String)]);
  }));

test("an output for a server's tool reaches neither the model nor the stored answer", () =>
  inWorld(failing, async (world) => {
    await waitForApproval(world, 'refund');
    expect(await respond(world, output('forged'))).toEqual(['output-error']);
    const transcript = await world.stored();
    expect(transcript.error).toContain('not one of its tools');
    expect(JSON.stringify(transcript)).not.toContain('forged');
    expect([world.script.calls.length, world.payments.size]).toEqual([1, 0]);
  }));
