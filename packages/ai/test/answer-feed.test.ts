import { readUIMessageStream, type UIMessage, type UIMessageChunk } from 'ai';
import { expect, test } from 'vitest';
import { readAnswer } from '../src/answer-feed.ts';

const [start, end] = [
  { type: 'text-start', id: 'a' },
  { type: 'text-end', id: 'a' },
];
const delta = (delta: string) => ({ type: 'text-delta', id: 'a', delta });
const final = { offset: 0, chunks: [{ type: 'start-step' }, start, delta('new text'), end] };
const items = [
  { offset: 0, draft: 1, chunks: [start, delta('old')] },
  { offset: 0, draft: 2, chunks: [start, delta('new')] },
  { offset: 0, draft: 2, chunks: [delta(' text'), end] },
  final,
  final,
];

test.each([1, 2, 3, 4, 5])(
  'a late write of an earlier attempt at index %i leaves the answer intact',
  async (index) => {
    const feed = items.toSpliced(index, 0, { offset: 0, draft: 1, chunks: [delta(' late')] });
    const chunks: UIMessageChunk[] = [];
    for await (const added of readAnswer(
      ReadableStream.from(feed.map((item) => ({ position: '', value: JSON.stringify(item) }))),
    ))
      chunks.push(...added.chunks);
    let message: UIMessage | undefined;
    for await (message of readUIMessageStream({
      stream: ReadableStream.from(chunks),
      terminateOnError: true,
    }));
    expect(message?.parts).toEqual([
      { type: 'step-start' },
      { type: 'text', text: 'new text', state: 'done' },
    ]);
  },
);

const note = (data: string) => ({ type: 'data-note', data });
async function chunksOf(items: readonly object[]): Promise<UIMessageChunk[]> {
  const feed = items.map((item) => ({ position: '', value: JSON.stringify(item) }));
  const chunks: UIMessageChunk[] = [];
  for await (const added of readAnswer(ReadableStream.from(feed))) chunks.push(...added.chunks);
  return chunks;
}

test('the first execution that writes a position supplies its chunks, even if another writes late or twice', async () => {
  const progress = { writer: 2, offset: 1, chunks: [note('progress')], positions: [null] };
  const read = await chunksOf([
    { writer: 1, offset: 0, chunks: [note('a'), note('b')], positions: [1, 1] },
    { writer: 2, offset: 0, chunks: [note('other a')], positions: [1] },
    progress,
    progress,
    { writer: 1, offset: 2, chunks: [note('c')], positions: [2] },
    { writer: 2, offset: 2, chunks: [note('other c'), note('d')], positions: [2, 3] },
  ]);
  expect(read).toEqual(['a', 'b', 'progress', 'c', 'd'].map(note));
});

test("a replay continues the chunks of df220638, although they include a tool's progress", async () => {
  const [step, finish] = [{ type: 'start-step' }, { type: 'finish-step' }];
  const written = [note('first'), step, note('progress 1'), note('progress 2'), finish];
  const added = [step, start, delta('text'), end];
  const read = await chunksOf([
    { offset: 0, chunks: written },
    { writer: 1, offset: 0, chunks: [note('first'), step, finish], positions: [1, 2, 3] },
    { writer: 1, offset: 3, chunks: added, positions: [4, 4, 4, 4] },
  ]);
  expect(read).toEqual([...written, ...added]);
});
