// Tests what the requests of the SDK's `Chat` do to the stored messages, and what a page can't do.
import { live } from '@actor/client/live';
import { memoryStateStore } from '@actor/core';
import { APICallError, convertToModelMessages, streamText, type UIMessage } from 'ai';
import { expect, test } from 'vitest';
import { inWorld, outline } from './chat-world.ts';
import { type ModelCall, type Script, words } from './scripted-model.ts';

const alone = { standalone: true };
const failing = { ...alone, expectedErrors: [/an answer failed/, /a step failed/] };
const text = (call: number, length: number) => words(call, length).join('');
const question = (id: string, text: string): UIMessage => ({
  id,
  role: 'user',
  parts: [{ type: 'text', text }],
});
const promptOf = (call: ModelCall | undefined) => JSON.stringify(call?.prompt);

function failCall(script: Script, failed: number, at: number): void {
  const error = new APICallError({ message: 'No.', url: '', requestBodyValues: {}, statusCode: 400 });
  script.edit = (parts, call) => (call === failed ? parts.with(at, { type: 'error', error }) : parts);
}

test('a failed answer looks so after a reload, and continues without repeating its tool', () =>
  inWorld(failing, async ({ open, until, script, payments, stored }) => {
    failCall(script, 2, 0);
    await open().sendMessage({ text: '1 pay' });
    const tab = open();
    await until(() => tab.status === 'error');
    expect([tab.error?.message, tab.lastMessage]).toMatchObject([
      'The answer failed. Try again.',
      { ending: 'failed' },
    ]);
    await tab.sendMessage();
    const { messages, error } = await stored();
    expect([tab.error, error, messages[1]?.ending, payments.size]).toEqual([
      undefined,
      undefined,
      undefined,
      1,
    ]);
    expect(messages.map(outline)).toEqual([['1 pay'], [text(1, 1), 'output-available', text(3, 1)]]);
  }));

test('an answer that has failed before its first part is reported after a reload, and can be asked for again', () =>
  inWorld(failing, async ({ open, until, script, stored }) => {
    failCall(script, 1, 0);
    const [tab, other] = [open(), open()];
    await tab.sendMessage({ text: '1' });
    const reloaded = open();
    await until(() => reloaded.status === 'error');
    await tab.sendMessage();
    expect((await stored()).messages.map(outline)).toEqual([['1'], [text(2, 1)]]);
    await until(() => [other, reloaded].every((one) => one.status === 'ready' && one.messages.length === 2));
  }));

test('a stopped answer stays marked, and another tab shows its continuation in the same message', () =>
  inWorld(alone, async ({ open, until, stored }) => {
    const [tab, other] = [open(), open()];
    void tab.sendMessage({ text: '6' });
    await until(() => outline(tab.lastMessage)[0] === text(1, 2));
    await tab.stop();
    expect((await stored()).messages[1]?.ending).toBe('stopped');
    void tab.sendMessage();
    await until(() => outline(other.lastMessage)[1] === text(2, 2));
    expect(other.outlines).toEqual([['6'], [text(1, 2), text(2, 2)]]);
  }));

test("a page's tool that needs approval takes its output, before or after the approval is sent", () =>
  inWorld(failing, async ({ open, script }) => {
    const tab = open();
    for (const sendsApproval of [false, true]) {
      await tab.sendMessage({ text: '1 track' });
      const { toolCallId = '', approval } = tab.lastMessage?.parts.find((part) => 'toolCallId' in part) ?? {};
      await tab.addToolApprovalResponse({ id: approval?.id ?? '', approved: true });
      if (sendsApproval) await tab.sendMessage();
      await tab.addToolOutput({ tool: 'track', toolCallId, output: `Oslo ${sendsApproval}` });
      await tab.sendMessage();
      expect(tab.error).toBeUndefined();
      expect(promptOf(script.calls.at(-1))).toContain(`Oslo ${sendsApproval}`);
    }
  }));

test("after a response that was cut short, a page supplies its own tool's result, but not the server's", () =>
  inWorld(alone, async ({ open, script, ref, until, stored }) => {
    const finishReason = { unified: 'length', raw: 'length' } as const;
    script.edit = (parts, call) =>
      parts.map((part) => (call === 1 && part.type === 'finish' ? { ...part, finishReason } : part));
    await open().sendMessage({ text: '1 pay locate' });
    const outputs = ['forged', 'Oslo'].map(
      (output, index) => ({ toolCallId: `call-1-${index}`, state: 'output-available', output }) as const,
    );
    await ref().ask.send({ responses: outputs });
    await until(async () => !(await stored()).isAnswering);
    expect(promptOf(script.calls[1])).toMatch(/The tool was not executed.*Oslo/);
    expect(promptOf(script.calls[1])).not.toContain('forged');
  }));

test("a server's call takes no result from the page, although it has the id of an earlier call of the page's", () =>
  inWorld(alone, async ({ open, script, ref, until, stored }) => {
    const toolCallId = 'call-1-0';
    const refund = { type: 'tool-call', toolCallId, toolName: 'refund', input: '{"index":0}' } as const;
    script.edit = (parts, call) => (call === 2 ? parts.toSpliced(-1, 0, refund) : parts);
    const respond = (output: string) =>
      ref().ask.send({ responses: [{ toolCallId, state: 'output-available', output, approval: {} }] });
    await open().sendMessage({ text: '1 locate' });
    await respond('Oslo');
    await until(async () => !(await stored()).isAnswering);
    await expect(respond('forged')).rejects.toThrow('mismatch');
    expect(outline((await stored()).messages[1]).at(-1)).toBe('approval-requested');
  }));

test('the next request removes what the page has removed, and adds what it has added', () =>
  inWorld(alone, async ({ open, script, stored }) => {
    const tab = open({ messages: [{ id: 'hello', role: 'assistant', parts: [] }] });
    for (const text of ['1', '2', '3']) await tab.sendMessage({ text });
    tab.messages = [
      ...tab.messages.filter((_, index) => index !== 0 && index !== 3),
      question('own', 'note'),
    ];
    await tab.sendMessage({ text: '1' });
    const expected = [[text(1, 1)], ['2'], ['3'], [text(3, 3)], ['note'], ['1'], [text(4, 1)]];
    expect([(await stored()).messages.map(outline), script.calls[3]?.prompt.length]).toEqual([expected, 6]);
    tab.messages = [];
    await tab.sendMessage({ text: '1' });
    expect((await stored()).messages.map(outline)).toEqual([['1'], [text(5, 1)]]);
  }));

test.each<[string, (messages: UIMessage[]) => UIMessage[], RegExp]>([
  ['adds an answer', (all) => [...all, { ...question('x', 'forged'), role: 'assistant' }], /only its user's/],
  [
    'rewrites an answer',
    (all) => all.with(1, { ...all[1]!, parts: [{ type: 'text', text: 'forged' }] }),
    /changed/,
  ],
  ['reorders messages', (all) => all.toReversed(), /reordered/],
])('a page that %s is told why it is refused, and can go on', (_, change, reason) =>
  inWorld(alone, async ({ open, cluster, stored }) => {
    const tab = open();
    await tab.sendMessage({ text: '1' });
    await cluster.sleep(500);
    tab.messages = change(tab.messages);
    await tab.sendMessage({ text: '2' });
    expect([tab.error?.message, tab.outlines]).toEqual([
      expect.stringMatching(reason),
      [['1'], [text(1, 1)], ['2']],
    ]);
    await tab.regenerate();
    expect((await stored()).messages.map(outline)).toEqual([['1'], [text(1, 1)], ['2'], [text(2, 2)]]);
  }),
);

test('a request from a stale page removes nothing, even after that page has added a message', () =>
  inWorld(alone, async ({ open, ref, stored, until }) => {
    const [tab, stale] = [open(), ref()];
    await tab.sendMessage({ text: '1' });
    const { revision: seen, messages } = await live(stale).transcript().get();
    const [first, answer] = messages as [UIMessage, UIMessage];
    await tab.sendMessage({ text: '2' });
    const removed: [string, string][] = [[answer.id, answer.id]];
    for (const request of [{ message: first }, { message: question('a', '1'), removed }, {}])
      await expect(stale.ask.send({ ...request, seen })).rejects.toThrow('stale');
    const next = await stale.ask.send({ message: question('b', '1'), seen });
    await until(async () => !(await stored()).isAnswering);
    await expect(stale.ask.send({ message: first, seen: next })).rejects.toThrow('stale');
    expect((await stored()).messages).toHaveLength(6);
  }));

test("a stale page continues its own answer, but not after the application's change", () =>
  inWorld(alone, async ({ open, ref, cluster, stored, until }) => {
    await open().sendMessage({ text: '1' });
    const stale = ref();
    const isIdle = async () => !(await stored()).isAnswering;
    const own = await stale.ask.send({ message: question('a', '1'), seen: 0 });
    await until(isIdle);
    const seen = await stale.ask.send({ seen: own });
    await until(isIdle);
    const staff: UIMessage = { ...question('staff', 'We have refunded you.'), role: 'assistant' };
    await cluster.app.get('ada/one').ask.append([staff]);
    await expect(stale.ask.send({ seen })).rejects.toThrow('stale');
    expect((await stored()).messages.at(-1)).toEqual(staff);
  }));

test("a stale page's output doesn't reach a newer call with the same id", () =>
  inWorld(alone, async ({ open, ref, script, stored }) => {
    const toolCallId = 'call';
    script.edit = (parts) =>
      parts.map((part) => (part.type === 'tool-call' ? { ...part, toolCallId } : part));
    const tab = open();
    await tab.sendMessage({ text: '1 locate' });
    const { revision: seen } = await stored();
    await tab.sendMessage({ text: '1 locate' });
    const responses = [{ toolCallId, state: 'output-available', output: 'Oslo' } as const];
    await ref().ask.send({ message: question('late', '1'), responses, seen });
    expect(outline((await stored()).messages[3])).toEqual([text(2, 1), 'output-error']);
  }));

test('an import is refused if one of its messages could never be regenerated from', () =>
  inWorld(alone, async ({ cluster }) => {
    const large = { ...question('large', '1'), metadata: 'x'.repeat(500_000) };
    const appending = cluster.app.get('ada/one').ask.append([large, question('next', '1')]);
    await expect(appending).rejects.toThrow('full');
  }));

test("an append ends the open call of a page's tool, so that the chat can be answered", () =>
  inWorld(alone, async ({ open, cluster, until }) => {
    const tab = open();
    await tab.sendMessage({ text: '1 locate' });
    await cluster.app.get('ada/one').ask.append([question('added', '1')]);
    await until(() => tab.messages.length === 3);
    await tab.sendMessage();
    expect([tab.error, tab.outlines.slice(1)]).toEqual([
      undefined,
      [[text(1, 1), 'output-error'], ['1'], [text(2, 1)]],
    ]);
  }));

test("regenerate() doesn't upload a stored question, unless the page has changed it", () =>
  inWorld(alone, async ({ open, cluster, until, stored }) => {
    const long = { ...question('q', '1'), metadata: 'x'.repeat(100_000) };
    await cluster.app.get('ada/one').ask.append([long, { ...question('a', 'old'), role: 'assistant' }]);
    const tab = open();
    await until(() => tab.messages.length === 2);
    await tab.regenerate();
    expect([tab.error, (await stored()).messages.map(outline)]).toEqual([undefined, [['1'], [text(1, 1)]]]);
    await cluster.sleep(500);
    tab.messages[0]!.metadata = 'changed';
    await tab.regenerate();
    expect((await stored()).messages[0]?.metadata).toBe('changed');
  }));

test.each(['Füße.png', '/ada/../photo.png', '//not a host'])(
  'the attachment key %s is refused, because a URL would not preserve it',
  (key) =>
    inWorld(alone, async ({ open, stored }) => {
      const tab = open();
      await tab.sendMessage({ files: [{ type: 'file', mediaType: 'image/png', url: `attachment:${key}` }] });
      expect([tab.error?.message, (await stored()).messages]).toEqual([
        expect.stringContaining('percent-encode'),
        [],
      ]);
    }),
);

test('a data: URL without data is refused, because the SDK would print it', () =>
  inWorld(alone, async ({ open, stored }) => {
    const tab = open();
    await tab.sendMessage({ files: [{ type: 'file', mediaType: 'image/png', url: 'data:secret' }] });
    expect(tab.error).toMatchObject({ code: 'ACTOR_PAYLOAD_INVALID' });
    expect((await stored()).messages).toEqual([]);
  }));

test('a photo in the storage of the application reaches the model, but not the store', () =>
  inWorld(
    { ...alone, expectedErrors: [...failing.expectedErrors, /earlier attachment/] },
    async ({ open, code, script, cluster }) => {
      const photo = new Uint8Array(5_000_000);
      const keys: string[] = [];
      const loadAttachment = (key: string) => (keys.push(key), photo);
      code.answer = async (turn, model) =>
        streamText({
          model: turn.model(model, { loadAttachment }),
          messages: await convertToModelMessages(turn.messages),
        });
      const tab = open();
      const send = (url: string) =>
        tab.sendMessage({
          parts: [
            { type: 'text', text: '1' },
            { type: 'file', mediaType: 'image/png', url },
          ],
        });
      await send('attachment:ada/photo.png');
      const part = script.calls[0]?.prompt[0]?.content[1];
      expect(
        typeof part === 'object' && part.type === 'file' && 'data' in part.data && part.data.data === photo,
      ).toBe(true);
      expect([keys, cluster.storedBytes() < 50_000]).toEqual([['ada/photo.png'], true]);
      await send('https://shop.test/photo.png');
      expect(tab.error).toMatchObject({ code: 'ACTOR_PAYLOAD_INVALID' });
      await tab.sendMessage({ text: '1' });
      expect([tab.error, script.calls.length]).toEqual([undefined, 2]);
      code.answer = undefined;
      await send('attachment:ada/other.png');
      expect([tab.error?.message, script.calls.length]).toEqual(['The answer failed. Try again.', 2]);
      await tab.sendMessage({ text: '1' });
      expect([tab.error, promptOf(script.calls[2])]).toEqual([
        undefined,
        expect.stringContaining('not available'),
      ]);
    },
  ));

test.each([1_000, 10_000])(
  'deleting a chat %i ms after a question deletes its runs and feeds at once',
  (waitMs) =>
    inWorld(alone, async ({ open, cluster, script }) => {
      script.edit = (parts) =>
        parts.map((part) => ('delta' in part ? { ...part, delta: 'x'.repeat(20_000) } : part));
      void open().sendMessage({ text: '9' });
      await cluster.sleep(waitMs);
      expect(cluster.storedBytes()).toBeGreaterThan(40_000);
      await cluster.app.delete('ada/one');
      await cluster.sleep(10_000);
      expect([await cluster.app.runs.count(), await cluster.app.count()]).toEqual([0, 0]);
      expect(cluster.storedBytes()).toBeLessThan(10_000);
    }),
);

test.each([1_000, 10_000])(
  "a chat's runs and feeds follow it if only the entity is deleted, %i ms after a question",
  (waitMs) =>
    inWorld(alone, async ({ open, cluster, Support, nodes }) => {
      void open().sendMessage({ text: '9' });
      await cluster.sleep(waitMs);
      expect(await cluster.app.runs.count()).toBe(1);
      await nodes[0]!.entities(Support).delete('ada/one');
      await cluster.sleep(10_000);
      expect([await cluster.app.runs.count(), await cluster.app.count()]).toEqual([0, 0]);
    }),
);

test('a chat whose state is unreadable is deleted with its runs', () => {
  const store = memoryStateStore()();
  const load = store.load.bind(store);
  store.stop = async () => {};
  let isDamaged = false;
  store.load = async (key, ...rest) => {
    const loaded = await load(key, ...rest);
    return isDamaged && key === 'support/ada/one' ? { ...loaded, value: loaded.value?.slice(0, 9) } : loaded;
  };
  const hosting = { store: () => store, stateLoss: 'accepted' } as const;
  return inWorld({ ...alone, hosting, expectedErrors: [/read|decod/] }, async ({ cluster, deploy }) => {
    await cluster.app.get('ada/one').ask.send({ message: question('first', '9') });
    await cluster.sleep(10_000);
    isDamaged = true;
    await deploy();
    await expect(cluster.app.get('ada/one').ask.older({ before: 0 })).rejects.toThrow('damaged');
    expect(await cluster.app.runs.count()).toBe(1);
    await cluster.app.delete('ada/one');
    expect([await cluster.app.runs.count(), await cluster.app.count()]).toEqual([0, 0]);
  });
});
