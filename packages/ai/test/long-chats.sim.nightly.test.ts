// Two tabs and the application change one long chat at random. The model is the list of the messages' first words.
import type { UIMessage } from 'ai';
import { expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { inWorld, outline } from './chat-world.ts';

const tagOf = (message: UIMessage): string =>
  message.role === 'assistant' ? (outline(message)[0] ?? '') : message.id;

test.each(seeds({ first: 1, count: 10 }))(
  'seed %i: through imports, repeated imports, removals, trims and crashes, a chat and its tabs agree with a list',
  { timeout: 300_000 },
  (seed) =>
    inWorld({ seed, standalone: true }, async ({ open, cluster, random, stored, until, script }) => {
      const below = (max: number) => Math.floor(random() * max);
      const chat = () => cluster.app.get('ada/one').ask;
      const tabs = [open(), open()];
      let [model, next] = [[] as string[], 0];
      const lastAnswer = () => `${script.calls.length}.0 `;
      function create(role: 'user' | 'assistant', maxBytes: number): UIMessage {
        const id = `m${next++}`;
        const parts = [{ type: 'text' as const, text: role === 'user' ? '1' : id }];
        return { id, role, parts, metadata: 'x'.repeat(below(maxBytes)) };
      }
      async function readAll(): Promise<UIMessage[]> {
        const { messages, before: first } = await stored();
        for (let before = first; before !== undefined;) {
          const page = await chat().older({ before });
          messages.unshift(...page.messages);
          ({ before } = page);
        }
        return messages;
      }
      async function append(): Promise<void> {
        const added = Array.from({ length: 8 }, (_, at) =>
          create(at % 2 === 0 ? 'user' : 'assistant', 120_000),
        );
        await chat().append(added);
        model.push(...added.map(tagOf));
      }
      async function send(tab: (typeof tabs)[number], meanwhile?: () => Promise<unknown>): Promise<void> {
        const question = create('user', 30_000);
        await Promise.all([tab.sendMessage(question), meanwhile?.()]);
        model.push(question.id, lastAnswer());
      }
      const actions: ((tab: (typeof tabs)[number]) => Promise<unknown>)[] = [
        append,
        send,
        (tab) => send(tab, () => cluster.sleep(1 + below(900)).then(() => cluster.crash())),
        (tab) => tab.loadOlder().then(() => tab.loadOlder()),
        async function importAgain() {
          const known = (await readAll())[below(model.length)]!;
          await expect(chat().append([create('user', 1), known])).rejects.toThrow('mismatch');
        },
        async function regenerate(tab) {
          const questions = tab.messages.filter(({ role }) => role === 'user');
          const { id } = questions[below(questions.length)] ?? {};
          if (id === undefined) return;
          await tab.regenerate({ messageId: id });
          model = [...model.slice(0, model.indexOf(id) + 1), lastAnswer()];
        },
        async function remove(tab) {
          const gone = tab.messages.slice(1, -1).filter(() => below(tab.messages.length) < 2);
          tab.messages = tab.messages.filter((one) => !gone.includes(one));
          model = model.filter((tag) => !gone.map(tagOf).includes(tag));
          await send(tab);
        },
        async function trim() {
          const [at, summary] = [1 + below(model.length / 4), create('user', 1_000)];
          await chat().trim({ keepFrom: (await readAll())[at]!.id, summary });
          model = [summary.id, ...model.slice(at)];
        },
      ];
      for (let round = 0; round < 30; round++) {
        await (round < 4 ? append : actions[below(actions.length)]!)(tabs[below(2)]!);
        await until(() => tabs.every((tab) => tab.status === 'ready' || tab.error));
        await cluster.sleep(20_000);
        expect((await readAll()).map(tagOf)).toEqual(model);
        for (const { messages, hasOlder, error } of tabs)
          expect([error, messages.map(tagOf), hasOlder]).toEqual([
            undefined,
            model.slice(-messages.length),
            messages.length < model.length,
          ]);
      }
    }),
);
