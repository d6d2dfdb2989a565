// Tests the chat's actors on one node in simulated time.
import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, isRefusal, live, protocol, reliable, silentLogger, withHeaders } from '@actor/core';
import { SimulatedFiles, Simulation } from '@actor/core/testkit';
import { fileStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflows } from '@actor/workflow';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Line, Room } from '../src/contract.ts';
import { pageLines, textMaxLength } from '../src/rules.ts';
import { Answer } from '../src/server/answer.ts';
import { app } from '../src/server/chat.ts';
import { Guests, tokenTtlMs } from '../src/server/guests.ts';
import type { Model } from '../src/server/model.ts';
import type { RoomEvent } from '../src/server/transcript.ts';

/** A room without a history collection, which only stores the lines that it is given. */
const seedingRoom = durable(protocol('room', { seed: ask<Line[], void>() }), {
  state: (): Line[] => [],
  apply: (state, event: Extract<RoomEvent, { kind: 'posted' }>) => [...state, ...event.lines],
  on: { seed: (ctx, lines) => ctx.record({ kind: 'posted', lines, archived: 0 }) },
});

/**
 * Starts a node whose model yields `word` every 100 ms forever, or throws if the question contains "fail".
 * @param storedLines - the lines that an earlier run of the node has left in the lobby's state
 */
async function startSingleNode(word = ' la', storedLines: Line[] = []) {
  const simulation = new Simulation({ seed: 1 });
  const runtime = simulation.runtime('one');
  const transport = memory({ fabric: memoryFabric() });
  const options = { clusterName: 'test', nodeName: 'one', runtime, transport, logger: silentLogger };
  const consensus = raft({ storage: fileStorage({ dir: 'data', segmentBytes: 1_048_576 }) });
  const files = new SimulatedFiles({ simulation, node: 'one' }).of(runtime);
  if (storedLines.length > 0) {
    const earlier = new ClusterManager({ ...options, consensus, files });
    const rooms = earlier.entities(seedingRoom, { store: replicatedState() });
    await simulation.settle(earlier.start());
    for (const lines of [storedLines.slice(0, -1), storedLines.slice(-1)])
      await simulation.settle(rooms.get('lobby').ask.seed(lines));
    await simulation.settle(earlier.stop());
  }
  const cluster = new ClusterManager({ ...options, consensus, files });
  const calls: AbortSignal[] = [];
  const model: Model = async function* ({ question, signal }) {
    calls.push(signal);
    for (;;) {
      await new Promise<void>((resolve) => runtime.after(100, resolve));
      yield word;
      if (question.includes('fail')) throw new Error('overloaded');
    }
  };
  const { rooms } = app(cluster, replicatedState(), model);
  await simulation.settle(cluster.start());
  const lobby = withHeaders(rooms.get('lobby'), { subject: 'ada' });
  const post = (text: string) => simulation.settle(reliable(lobby).tell.post({ key: '', text }));
  const history = (before = Number.MAX_SAFE_INTEGER) => simulation.settle(lobby.ask.history({ before }));
  /** Pages backwards through the whole history, and returns its ids in ascending order. */
  const allIds = async (before?: number): Promise<number[]> => {
    const ids = (await history(before)).map(({ id }) => id);
    return ids.length === 0 ? [] : [...(await allIds(ids[0])), ...ids];
  };
  return { simulation, cluster, lobby, post, history, allIds, calls };
}

const idsUpTo = (last: number): number[] => Array.from({ length: last }, (_, index) => index + 1);

test('a room retains a history that is larger than the limit for a state', async () => {
  const { simulation, post, history, allIds } = await startSingleNode('語'.repeat(750));
  await post('@bot sing');
  await simulation.advance(1_000);
  for (let lines = 2; lines < 720; lines += 1) await post('語'.repeat(textMaxLength));
  expect(await allIds()).toEqual(idsUpTo(720));
  expect((await history(3)).at(-1)).toMatchObject({ id: 2, text: '語'.repeat(1_500) });
});

test('an answer stays in the view of recent lines until it has ended', async () => {
  const { simulation, lobby, post, history, allIds } = await startSingleNode();
  const recent = () => simulation.settle(live(lobby).recent().get());
  await post('@bot sing');
  for (let n = 0; n < 2 * pageLines; n += 1) await post('hello');
  await simulation.advance(500);
  expect((await recent())[1]).toMatchObject({ id: 2, status: 'writing' });

  await simulation.settle(reliable(lobby).tell.stop({ id: 2 }));
  await post('hello');
  expect(await recent()).toHaveLength(pageLines + 1);
  expect((await history(3))[1]).toMatchObject({ text: expect.stringContaining(' la la'), status: 'stopped' });
  expect(await allIds()).toEqual(idsUpTo(2 * pageLines + 3));
});

test('an answer whose start is refused fails', async () => {
  const { simulation, cluster, post, history } = await startSingleNode();
  const sameId = workflows(cluster, Answer).get('lobby/2');
  await simulation.settle(sameId.start({ room: 'lobby', id: 2, question: '' }, { afterMs: 60_000 }));
  await post('@bot sing');
  await simulation.advance(1_000);
  expect((await history())[1]?.status).toBe('failed');
});

test('an answer is stopped once 150 lines follow it', async () => {
  const { simulation, post, history, calls } = await startSingleNode('');
  await post('@bot sing');
  for (let n = 0; n < 149; n += 1) await post('hello');
  await simulation.advance(200);
  expect(calls[0]?.aborted).toBe(false);
  await post('hello');
  await simulation.advance(200);
  expect([calls[0]?.aborted, (await history(3))[1]?.status]).toEqual([true, 'stopped']);
});

test('a room that has stored all its lines in its state keeps them', async () => {
  const lines = idsUpTo(200).map((id): Line => ({ id, by: 'bob', atMs: 0, text: 'hi', status: 'done' }));
  const { post, allIds } = await startSingleNode(' la', lines);
  expect(await allIds()).toEqual(idsUpTo(200));
  for (let n = 0; n < 3; n += 1) await post('hello');
  expect(await allIds()).toEqual(idsUpTo(203));
});

test('the bot writes at most three answers at a time, and "stop" aborts the model call', async () => {
  const { simulation, lobby, post, history, calls } = await startSingleNode();
  for (let times = 0; times < 3; times += 1) await post('@bot sing').then(() => simulation.advance(200));
  expect(isRefusal(await post('@bot sing').catch((error: unknown) => error), Room, 'botIsBusy')).toBe(true);
  await simulation.settle(reliable(lobby).tell.stop({ id: 2 }));
  const [, stopped] = await history();
  await simulation.advance(1_000);
  expect((await history())[1]).toEqual({ ...stopped, status: 'stopped' });
  expect(calls.map(({ aborted }) => aborted)).toEqual([true, false, false]);
  await post('@bot sing');
});

test('an answer that is being written does not delay a graceful shutdown', async () => {
  const { simulation, cluster, post, calls } = await startSingleNode();
  await post('@bot sing');
  await simulation.advance(550);
  await simulation.settle(cluster.stop(), { withinMs: 1_000 });
  expect(calls.map(({ aborted }) => aborted)).toEqual([true]);
});

test('a model error marks the answer as failed and keeps the words written so far', async () => {
  const { simulation, post, history } = await startSingleNode();
  await post('@bot fail');
  await simulation.advance(1_000);
  expect(await history()).toMatchObject([{ by: 'ada' }, { text: ' la', status: 'failed' }]);
});

test('a guest token is valid for one day, and only with the correct signature', () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const guests = new Guests('secret');
  const { token, subject } = guests.signIn(undefined);
  expect(guests.signIn(token)).toEqual({ token, subject });
  for (const wrong of [undefined, '', '.', `A${token}`, new Guests('other').signIn(undefined).token])
    expect(guests.verify(wrong)).toBeUndefined();
  vi.advanceTimersByTime(tokenTtlMs);
  expect(guests.verify(token)).toBeUndefined();
});
