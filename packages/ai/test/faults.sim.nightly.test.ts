import { live } from '@actor/core';
import { testCluster } from '@actor/testkit';
import type { RunHistory } from '@actor/workflow';
import { isToolUIPart } from 'ai';
import { expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { chat } from '../src/index.ts';
import { inWorld, outline, supportApp } from './chat-world.ts';
import { words } from './scripted-model.ts';

/** Replaces each text with its number of words, after checking that one model call has written all of it. */
const shapeOf = (parts: string[]) =>
  parts.map((part) => {
    if (/^[a-z]/.test(part)) return part;
    const length = part.split(' ').length - 1;
    expect(part).toBe(words(Number.parseInt(part), length).join(''));
    return length;
  });

test('with a crash before and after each write, a chat stores one whole answer, and each tool has one key', async () => {
  const { app, payments } = supportApp();
  let crashes = 0;
  await testCluster({ host: app, standalone: true, crashes: true }, async (t) => {
    const action = async () => {
      payments.clear();
      await t.app
        .get('a')
        .ask.send({ message: { id: 'q', role: 'user', parts: [{ type: 'text', text: '1 pay pay' }] } });
      for await (const { isAnswering } of live(t.app.get('a')).transcript()) if (!isAnswering) break;
    };
    // A crash ends the action, and the answer alone takes five seconds.
    const { crash } = await t.withCrashes(action, { waitMs: 20_000 });
    if (crash !== undefined) crashes += 1;
    const { messages, isAnswering } = await live(t.app.get('a')).transcript().get();
    const found = [isAnswering, messages.length, payments.size, ...shapeOf(outline(messages[1]))];
    expect(found).toEqual(
      messages.length === 0 ? [false, 0, 0] : [false, 2, 2, 1, 'output-available', 'output-available', 1],
    );
  });
  expect(crashes).toBeGreaterThan(20);
});

test("an answer's history fits its own code, and not code with another step", async () => {
  let history!: RunHistory;
  await inWorld({ standalone: true }, async ({ open, cluster }) => {
    await open().sendMessage({ text: '2 pay pay' });
    const { items } = await cluster.app.runs.find({});
    history = await cluster.app.runs.get(items[0]?.id ?? '').history();
  });
  expect(await supportApp().Support.fits(history, async () => {})).toEqual({ ok: true });
  const Changed = chat('support', ({ run }) => run.step('other', () => new ReadableStream()));
  expect(await Changed.fits(history)).toMatchObject({ ok: false, step: 'model' });
});

test.each(seeds({ first: 1, count: 20 }))(
  'seed %i: through crashes, deploys, retries, reloads and stops, every tab agrees with a list of the expected answers',
  (seed) =>
    inWorld({ seed, expectedErrors: [/ended early/, /To see the message/] }, async (world) => {
      const { open, cluster, deploy, internet, random, stored, until, payments, script, code } = world;
      const below = (max: number) => Math.floor(random() * max);
      script.edit = (parts, call) => ((call + seed) % 3 === 0 ? parts.slice(0, below(parts.length)) : parts);
      code.afterPayment = (attempt) => {
        if (attempt === 1 && below(3) === 0) throw new Error('The reply was lost.');
      };
      const errors: Error[] = [];
      const openTab = () => open({ onError: (error) => errors.push(error) });
      const asker = openTab();
      let watcher = openTab();
      const expected: string[][] = [];
      const faults = [
        () => cluster.crash(`node-${1 + below(3)}`),
        () => cluster.crash(),
        deploy,
        async () => internet.open.forEach((socket) => socket.cut()),
        () => watcher.dispose().then(() => (watcher = openTab())),
      ];
      for (let turn = 0; turn < 5; turn++) {
        const [length, toolCount, isStopped] = [5 + below(20), below(3), below(3) === 0];
        const text = `${length}${' pay'.repeat(toolCount)}`;
        const whole =
          toolCount === 0 ? [length] : [length, ...Array<string>(toolCount).fill('output-available'), length];
        const sending = asker.sendMessage({ text });
        const stopping = isStopped && cluster.sleep(1 + below(8_000)).then(() => asker.stop());
        await cluster.sleep(below(length * 300));
        await Promise.all([faults[(seed + turn) % faults.length]?.(), sending, stopping]);

        const { messages, isAnswering } = await stored();
        const answer = outline(messages[expected.push([text])]);
        if (messages.length > expected.length) expected.push(answer);
        expect([isAnswering, errors, messages.map(outline)]).toEqual([false, [], expected]);
        const partly = whole
          .slice(0, answer.length)
          .map((part) => (part === length ? expect.any(Number) : expect.stringMatching(/^output-/)));
        expect(shapeOf(answer)).toEqual(isStopped ? partly : whole);
        await until(() =>
          [asker, watcher].every((tab) => JSON.stringify(tab.messages) === JSON.stringify(messages)),
        );
        for (const tab of [asker, watcher]) tab.frames.splice(0).forEach(shapeOf);

        // Each effect belongs to one call in the transcript, and each successful call has an effect.
        const [calls, paid] = [
          messages.flatMap(({ parts }) => parts.filter(isToolUIPart)),
          [...payments.values()],
        ];
        const effective = calls.filter(
          ({ state, toolCallId }) => state === 'output-available' || paid.includes(toolCallId),
        );
        expect(paid.toSorted()).toEqual(effective.map(({ toolCallId }) => toolCallId).toSorted());
      }
    }),
);
