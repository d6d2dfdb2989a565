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
