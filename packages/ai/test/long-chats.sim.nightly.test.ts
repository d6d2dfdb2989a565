// Two tabs and the application change one long chat at random. The model is a list with the id of each question, and the
// first word of each answer.
import type { UIMessage } from 'ai';
import { expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { inWorld, outline } from './chat-world.ts';

type World = Parameters<Parameters<typeof inWorld>[1]>[0];
type Tab = ReturnType<World['open']>;

const tagOf = (message: UIMessage): string =>
  message.role === 'assistant' ? (outline(message)[0]?.split(' ')[0] ?? '') : message.id;

class ChatModel {
  tags: string[] = [];
  readonly tabs: Tab[];
  readonly #world: World;
  #createdCount = 0;

  constructor(world: World) {
    this.#world = world;
    this.tabs = [world.open(), world.open()];
  }

  get #chat() {
    return this.#world.cluster.app.get('ada/one').ask;
  }

  get #lastAnswer(): string {
    return `${this.#world.script.calls.length}.0`;
  }

  below(max: number): number {
    return Math.floor(this.#world.random() * max);
  }

  #create(role: 'user' | 'assistant', maxBytes: number): UIMessage {
    const id = `m${this.#createdCount++}`;
    const parts = [{ type: 'text' as const, text: role === 'user' ? '3' : id }];
    return { id, role, parts, metadata: 'x'.repeat(this.below(maxBytes)) };
  }

  #pickQuestion({ messages }: Tab): string | undefined {
    const questions = messages.filter(({ role }) => role === 'user').slice(this.below(3) > 0 ? -4 : 0);
    return questions[this.below(questions.length)]?.id;
  }

  async readAll(): Promise<UIMessage[]> {
    const { messages, before: first } = await this.#world.stored();
    for (let before = first; before !== undefined;) {
      const page = await this.#chat.older({ before });
      messages.unshift(...page.messages);
      ({ before } = page);
    }
    return messages;
  }

  async untilIdle(): Promise<void> {
    const { until, stored, cluster } = this.#world;
    await until(() => this.tabs.every(({ status }) => status === 'ready' || status === 'error'));
    await until(async () => !(await stored()).isAnswering);
    await cluster.sleep(1_000);
  }

  async append(): Promise<void> {
    const [count, maxBytes] = this.below(2) === 0 ? [6, 140_000] : [2 + 2 * this.below(12), 35_000];
    const added = Array.from({ length: count }, (_, at) =>
      this.#create(at % 2 === 0 ? 'user' : 'assistant', maxBytes),
    );
    await this.#chat.append(added);
    this.tags.push(...added.map(tagOf));
  }

  async appendAgain(): Promise<void> {
    const known = (await this.readAll())[this.below(this.tags.length)]!;
    await expect(this.#chat.append([this.#create('user', 1), known])).rejects.toThrow('mismatch');
  }

  async appendWhileOffline(): Promise<void> {
    const { internet, cluster } = this.#world;
    const socket = internet.open[this.below(internet.open.length)];
    socket?.stall();
    await this.append();
    await this.append();
    socket?.cut();
    await cluster.sleep(20_000);
  }

  async send(tab: Tab, meanwhile?: () => Promise<unknown>): Promise<void> {
    const question = this.#create('user', 35_000);
    const later = meanwhile && this.#world.cluster.sleep(1 + this.below(1_500)).then(meanwhile);
    await Promise.all([tab.sendMessage(question), later]);
    await this.untilIdle();
    this.tags.push(question.id, this.#lastAnswer);
  }

  sendAndCrash(tab: Tab): Promise<void> {
    const { cluster } = this.#world;
    return this.send(tab, () => cluster.crash().then(() => cluster.sleep(20_000)));
  }

  sendAndLoad(tab: Tab): Promise<void> {
    return this.send(tab, () => Promise.all(this.tabs.map((one) => one.loadOlder())));
  }

  async sendAndStop(tab: Tab): Promise<void> {
    await this.send(tab, () => this.#world.cluster.sleep(100).then(() => this.tabs[this.below(2)]!.stop()));
    if ((await this.#world.stored()).messages.at(-1)?.role === 'user') this.tags.pop();
  }

  async sendFromBoth(): Promise<void> {
    await Promise.all(this.tabs.map((tab) => tab.sendMessage(this.#create('user', 1))));
    await this.untilIdle();
    this.tags.push(tagOf((await this.#world.stored()).messages.at(-2)!), this.#lastAnswer);
    for (const tab of this.tabs) {
      tab.clearError();
      tab.messages = tab.messages.filter((one) => this.tags.includes(tagOf(one)));
    }
  }

  async load(tab: Tab): Promise<void> {
    await Promise.all([tab.loadOlder(), tab.loadOlder()]);
    for (let more = this.below(4); more > 0; more--) await tab.loadOlder();
  }

  async regenerate(tab: Tab, isEdit = false): Promise<void> {
    const messageId = this.#pickQuestion(tab);
    if (messageId === undefined) return;
    await (isEdit ? tab.sendMessage({ text: '2', messageId }) : tab.regenerate({ messageId }));
    this.tags = [...this.tags.slice(0, this.tags.indexOf(messageId) + 1), this.#lastAnswer];
  }

  edit(tab: Tab): Promise<void> {
    return this.regenerate(tab, true);
  }

  remove(tab: Tab): Promise<void> {
    const gone = tab.messages.slice(0, -1).filter(() => this.below(tab.messages.length) < 2);
    tab.messages = tab.messages.filter((one) => !gone.includes(one));
    this.tags = this.tags.filter((tag) => !gone.map(tagOf).includes(tag));
    return this.send(tab);
  }

  async trim(tab: Tab): Promise<void> {
    const at = 1 + this.below((this.tags.length - 1) / (this.below(3) > 0 ? 4 : 1));
    const summary = this.below(2) === 0 ? this.#create('user', 1_000) : undefined;
    const keepFrom = (await this.readAll())[at]!.id;
    await Promise.all([tab.loadOlder(), this.#chat.trim({ keepFrom, summary })]);
    this.tags = [...(summary ? [summary.id] : []), ...this.tags.slice(at)];
    if (this.tags.length < 2) await this.append();
  }
}

const actions = [
  ...(['append', 'append', 'appendAgain', 'appendWhileOffline', 'load', 'load'] as const),
  ...(['send', 'sendAndCrash', 'sendAndLoad', 'sendAndStop', 'sendFromBoth'] as const),
  ...(['regenerate', 'edit', 'remove', 'trim'] as const),
];

test.each(seeds({ first: 1, count: 10 }))(
  'seed %i: through imports, edits, removals, trims, Stop and crashes, a chat and its tabs agree with a list',
  { timeout: 300_000 },
  (seed) =>
    inWorld({ seed, standalone: true, hosting: { shards: 1 } }, async (world) => {
      const model = new ChatModel(world);
      const done: string[] = [];
      for (let round = 0; round < 34; round++) {
        const action = round < 4 ? 'append' : actions[model.below(actions.length)]!;
        done.push(action);
        await model[action](model.tabs[model.below(2)]!);
        await model.untilIdle();
        const { tags, tabs } = model;
        expect((await model.readAll()).map(tagOf), done.join()).toEqual(tags);
        for (const { messages, hasOlder, error } of tabs)
          expect([error, messages.map(tagOf), hasOlder], done.join()).toEqual([
            undefined,
            tags.slice(-messages.length),
            messages.length < tags.length,
          ]);
      }
      for (const tab of model.tabs) {
        while (tab.hasOlder) await tab.loadOlder();
        expect(tab.messages.map(tagOf)).toEqual(model.tags);
      }
    }),
);
