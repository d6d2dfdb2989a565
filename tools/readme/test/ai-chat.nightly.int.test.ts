// Runs the code of the guide "Streaming an LLM response" in three processes, with the AI SDK's own client.
import { type ChildProcess, execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { type ClientRef, connect } from '@actor/client';
import type { Chat } from '@ai-sdk/react';
import type { UIMessage } from 'ai';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { read, root } from '../../workspace.ts';

const scratch = join(root, 'tools/readme/test/.cache');
const nodes: { readonly child: ChildProcess; readonly port: number }[] = [];
const children: ChildProcess[] = [];
const modelCalls: { readonly child: ChildProcess; readonly prompt: readonly string[] }[] = [];
let openChat: (ref: ClientRef) => Promise<Chat<UIMessage>>;

const until = <T>(check: () => T): Promise<T> => vi.waitFor(check, { timeout: 30_000, interval: 20 });
const nextModelCall = () => until(() => modelCalls.shift() ?? expect.unreachable('no model call'));
const lines = ({ messages }: Chat<UIMessage>): string[] =>
  messages.map(
    ({ role, parts }) => `${role}: ${parts.map((part) => ('text' in part ? part.text : '')).join('')}`,
  );
const shows = (chat: Chat<UIMessage>, ...expected: string[]) =>
  until(() => expect(lines(chat)).toEqual(expected));

function buildGuide(): void {
  rmSync(scratch, { recursive: true, force: true });
  mkdirSync(scratch, { recursive: true });
  const blocks = read('docs/guides/streaming-an-answer.md').matchAll(/^```ts\n\/\/ (\S+)\n([\s\S]*?)^```$/gm);
  for (const [, name = '', code = ''] of blocks) writeFileSync(join(scratch, name), code);
  const compilerOptions = {
    module: 'nodenext',
    noCheck: true,
    noResolve: true,
    rewriteRelativeImportExtensions: true,
  };
  writeFileSync(join(scratch, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  execFileSync(join(root, 'node_modules/.bin/tsc'), ['-p', scratch]);
  for (const name of ['model', 'node'])
    copyFileSync(new URL(`ai-chat/${name}.mjs`, import.meta.url), join(scratch, `${name}.js`));
}

async function startNode(ports: readonly string[]): Promise<void> {
  const child = fork(join(scratch, 'node.js'), ports, { cwd: scratch, execArgv: [] });
  children.push(child);
  const [{ port }] = (await once(child, 'message')) as [{ port: number }];
  child.on('message', ({ prompt }: { prompt: string[] }) => modelCalls.push({ child, prompt }));
  nodes.push({ child, port });
}

/** Opens a page with its own client, on a node other than `avoided`. */
async function openPage(id: string, avoided?: ChildProcess) {
  const { port } = nodes.find(({ child }) => child !== avoided && !child.killed) ?? {};
  const client = connect({
    url: `http://127.0.0.1:${port}/actors`,
    token: 'ada',
    WebSocket,
    askTimeoutMs: 50_000,
  });
  onTestFinished(() => client.close());
  const ref = client.ref('conversation', id);
  return { client, ref, chat: await openChat(ref) };
}

beforeAll(async () => {
  buildGuide();
  ({ openChat } = (await import(join(scratch, 'open-chat.js'))) as { openChat: typeof openChat });
  const servers = [1, 2, 3].map(() => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => String((server.address() as AddressInfo).port));
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  await Promise.all(ports.map((port) => startNode([port, ...ports])));
});

afterAll(() => children.forEach((child) => child.kill('SIGKILL')));

test('stopping keeps the text so far, and a question during an answer is refused', async () => {
  const [{ chat, ref }, other] = await Promise.all([openPage('stopped'), openPage('stopped')]);
  const sending = chat.sendMessage({ text: 'Count.' });
  (await nextModelCall()).child.send({ word: 'One' });
  await shows(chat, 'user: Count.', 'assistant: One');
  await other.chat.sendMessage({ text: 'Me too.' });
  expect(other.chat.error).toMatchObject({ refusal: { name: 'busy' } });
  (ref.tell as unknown as { stop(): void }).stop();
  await sending;
  expect(chat.status).toBe('ready');
  expect(lines((await openPage('stopped')).chat)).toEqual(['user: Count.', 'assistant: One']);
});

test("a model's failure ends the answer without its message, and the user can ask again", async () => {
  const { chat } = await openPage('failed');
  const sending = chat.sendMessage({ text: 'First?' });
  (await nextModelCall()).child.send({ word: 'Well', fails: true, ends: true });
  await sending;
  expect(chat.error?.message).toBe('An error occurred.');
  const again = chat.sendMessage({ text: 'Second?' });
  (await nextModelCall()).child.send({ word: 'Yes', ends: true });
  await again;
  expect(lines(chat)).toEqual(['user: First?', 'assistant: Well', 'user: Second?', 'assistant: Yes']);
});

test('an answer that is too large to store fails, and the user can ask again', async () => {
  const { chat } = await openPage('large');
  void chat.sendMessage({ text: 'First?' });
  (await nextModelCall()).child.send({ word: 'Well', callsTool: true, resultBytes: 1_100_000, ends: true });
  await until(() => expect(chat.error?.message).toBe('The answer failed.'));
  modelCalls.length = 0; // the next step may have begun
  const again = chat.sendMessage({ text: 'Second?' });
  (await nextModelCall()).child.send({ word: 'Yes', ends: true });
  await again;
  expect(lines(chat)).toEqual(['user: First?', 'assistant: Well', 'user: Second?', 'assistant: Yes']);
});

test("a restart before the first token of a step keeps the previous step's tool result", async () => {
  const [{ chat, ref }, other] = await Promise.all([openPage('between'), openPage('between')]);
  const sending = chat.sendMessage({ text: 'Where?' });
  (await nextModelCall()).child.send({ word: 'Searching. ', callsTool: true, ends: true });
  const { prompt } = await nextModelCall();
  await until(() => expect(chat.lastMessage?.parts.at(-1)).toMatchObject({ state: 'output-available' }));
  await other.chat.sendMessage({ text: 'Crash.' });
  const restarted = await nextModelCall();
  expect(restarted.prompt).toEqual(prompt);
  restarted.child.send({ word: 'Here.', ends: true });
  await sending;
  expect(lines(await openChat(ref))).toEqual(['user: Where?', 'assistant: Searching. Here.']);
});

test('an answer continues after a reload, and only its last step is repeated after its node is killed', async () => {
  const question = 'user: What is an actor?';
  const first = await openPage('killed');
  void first.chat.sendMessage({ text: 'What is an actor?' });
  const { child: owner } = await nextModelCall();
  owner.send({ word: 'Searching. ', callsTool: true, ends: true });
  const beforeLastStep = [question, 'assistant: Searching. ', 'tool: tool-result'];
  expect((await nextModelCall()).prompt).toEqual(beforeLastStep);
  owner.send({ word: 'An actor' });
  await shows(first.chat, question, 'assistant: Searching. An actor');

  await first.client.close();
  owner.send({ word: ' handles' });
  const { chat } = await openPage('killed', owner);
  await shows(chat, question, 'assistant: Searching. An actor handles');
  expect(modelCalls).toEqual([]);

  owner.kill('SIGKILL');
  const { child: successor, prompt } = await nextModelCall();
  expect(prompt).toEqual(beforeLastStep);
  await shows(chat, question, 'assistant: Searching. ');
  successor.send({ word: 'A unit of state.', ends: true });
  await until(() => expect(chat.status).toBe('ready'));
  const transcript = [question, 'assistant: Searching. A unit of state.'];
  expect(lines(chat)).toEqual(transcript);

  const last = await openPage('killed');
  expect(lines(last.chat)).toEqual(transcript);
  void last.chat.sendMessage({ text: 'Why?' });
  expect((await nextModelCall()).prompt).toEqual([
    ...beforeLastStep,
    'assistant: A unit of state.',
    'user: Why?',
  ]);
});
