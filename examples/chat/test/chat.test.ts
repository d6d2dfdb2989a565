// The chat's actors on one node, in simulated time.
import { ClusterManager } from '@actor/cluster';
import { isRefusal, reliable, silentLogger, withHeaders } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Room } from '../src/contract.ts';
import { KnownPeople } from '../src/page/known-people.ts';
import { linesMax, textMaxLength } from '../src/rules.ts';
import { chat } from '../src/server/chat.ts';
import { Guests, passMs } from '../src/server/guests.ts';
import type { Model } from '../src/server/model.ts';

/** The model says this word every 100 ms, for ever. It fails where the question says so. */
async function oneNode(word = ' la') {
  const simulation = new Simulation({ seed: 1 });
  const runtime = simulation.runtime('one');
  const transport = memory({ fabric: memoryFabric() });
  const options = { clusterName: 'test', nodeName: 'one', runtime, transport, logger: silentLogger };
  const cluster = new ClusterManager({ ...options, consensus: raft() });
  const calls: AbortSignal[] = [];
  const model: Model = async function* ({ question, signal }) {
    calls.push(signal);
    for (;;) {
      await new Promise<void>((resolve) => runtime.after(100, resolve));
      yield word;
      if (question.includes('fail')) throw new Error('overloaded');
    }
  };
  const { rooms, ...others } = chat(cluster, 'one', new Guests('secret'), model);
  await simulation.settle(cluster.start());
  const lobby = withHeaders(rooms.get('lobby'), { subject: 'ada' });
  const post = (text: string) => simulation.settle(reliable(lobby).tell.post({ key: '', text }));
  const history = (before?: number) => simulation.settle(lobby.ask.history({ before }));
  return { simulation, lobby, post, history, calls, ...others };
}

test('a room keeps its last lines only, and can store them at their largest', { tags: 'long' }, async () => {
  const { simulation, post, history } = await oneNode('語'.repeat(750));
  for (let lines = 0; lines < linesMax + 20; lines += 2) {
    await post('@bot '.padEnd(textMaxLength, '\u0001'));
    await simulation.advance(400);
  }
  expect((await history()).at(-1)).toMatchObject({ id: linesMax + 20, text: '語'.repeat(1_500) });
  expect((await history(23)).map(({ id }) => id)).toEqual([21, 22]);
});

test(
  'the bot writes three answers at a time, and "stop" ends the call to the model',
  { tags: 'long' },
  async () => {
    const { simulation, lobby, post, history, calls } = await oneNode();
    for (let times = 0; times < 3; times += 1) await post('@bot sing');
    expect(isRefusal(await post('@bot sing').catch((error: unknown) => error), Room, 'botIsBusy')).toBe(true);
    await simulation.settle(reliable(lobby).tell.stop({ id: 2 }));
    const [, stopped] = await history();
    await simulation.advance(1_000);
    expect((await history())[1]).toEqual({ ...stopped, status: 'stopped' });
    expect(calls.map(({ aborted }) => aborted)).toEqual([true, false, false]);
    await post('@bot sing');
  },
);

test('a model that fails ends its answer, and leaves the words before', async () => {
  const { simulation, post, history } = await oneNode();
  await post('@bot fail');
  await simulation.advance(1_000);
  expect(await history()).toMatchObject([{ by: 'ada' }, { text: ' la', status: 'failed' }]);
});

test('who reloads has not left, and who stops typing is forgotten', async () => {
  const { simulation, presences } = await oneNode();
  const as = (subject: string) => withHeaders(presences.get('lobby'), { subject });
  const join = (subject: string) => {
    const [tab, seen] = [new AbortController(), [] as string[]];
    void (async () => {
      for await (const { here, typing } of as(subject).stream.join(undefined, { signal: tab.signal }))
        seen.push(`${here.join()}|${typing.join()}`);
    })().catch(() => {});
    return { seen, close: () => tab.abort() };
  };
  let bob = join('bob');
  await simulation.advance(3_000);
  const ada = join('ada');
  bob.close();
  await simulation.advance(1_500);
  bob = join('bob');
  await simulation.advance(5_000);
  expect(new Set(ada.seen.splice(0))).toEqual(new Set(['ada,bob|']));
  as('bob').tell.typing(true);
  await simulation.advance(5_000);
  bob.close();
  await simulation.advance(3_000);
  expect(ada.seen).toEqual(['ada,bob|bob', 'ada,bob|', 'ada|']);
});

test('a person who is offline while the list moves to another node stays visible for 30 seconds', async () => {
  const { simulation, presences } = await oneNode();
  const people = new KnownPeople();
  people.update({ here: ['ada', 'bob', 'cy'], sinceMs: 0, isComplete: true });
  const open = (subject: string) => withHeaders(presences.get('lobby'), { subject }).stream.join();
  const shown: string[] = [];
  void (async () => {
    for await (const list of open('ada')) shown.push(people.update(list).join());
  })().catch(() => {});
  await simulation.advance(10_000);
  await simulation.settle(open('bob')[Symbol.asyncIterator]().next());
  await simulation.advance(19_000);
  expect(new Set(shown)).toEqual(new Set(['ada,bob,cy']));
  await simulation.advance(2_000);
  expect(shown.at(-1)).toBe('ada,bob');
});

test('a pass holds for a day, and only with its signature', () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const guests = new Guests('secret');
  const { token, subject } = guests.admit(undefined);
  expect(guests.admit(token)).toEqual({ token, subject });
  for (const wrong of [undefined, '', '.', `A${token}`, new Guests('other').admit(undefined).token])
    expect(guests.verify(wrong)).toBeUndefined();
  vi.advanceTimersByTime(passMs);
  expect(guests.verify(token)).toBeUndefined();
});
