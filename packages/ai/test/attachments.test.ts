import { silentLogger } from '@actor/core';
import { FinalError } from '@actor/workflow';
import { generateText, type ModelMessage } from 'ai';
import { expect, test } from 'vitest';
import { type AttachmentOptions, withAttachments } from '../src/attachments.ts';
import { Script } from './scripted-model.ts';

/** Sends a question for each list of keys. Resolves with the size of each file that the model gets, or with its note. */
async function filesOf(questions: string[][], options: AttachmentOptions): Promise<unknown[]> {
  const script = new Script();
  const messages = questions.map((keys): ModelMessage => ({
    role: 'user',
    content: keys.map((key) => ({
      type: 'file',
      mediaType: 'image/png',
      data: new URL(`attachment:${key}`),
    })),
  }));
  await generateText({
    model: withAttachments(script.model(), options, silentLogger),
    messages,
    maxRetries: 0,
  });
  return (script.calls[0]?.prompt ?? []).flatMap((message) =>
    message.role === 'user'
      ? message.content.map((part) =>
          'text' in part ? part.text : 'data' in part.data && part.data.data.length,
        )
      : [],
  );
}

const note = '[The attached file (image/png) is not available.]';

test.each([new FinalError('gone'), new Error('gone')])(
  'a file that fails with %s becomes a note, unless it is in the latest question',
  async (error) => {
    const loadAttachment = (key: string) => (key === 'gone' ? Promise.reject(error) : new Uint8Array(1));
    expect(await filesOf([['gone', 'a'], ['b']], { loadAttachment })).toEqual([note, 1, 1]);
    await expect(filesOf([['a'], ['gone']], { loadAttachment })).rejects.toThrow('gone');
  },
);

test('a call gets the newest files that fit, and loads few others', async () => {
  let loads = 0;
  const options = { loadAttachment: () => ((loads += 1), new Uint8Array(10)), attachmentsMaxBytes: 25 };
  const questions = Array.from({ length: 200 }, (_, at) => [`${at}`]);
  expect(await filesOf(questions, options)).toEqual([...Array<string>(198).fill(note), 10, 10]);
  expect(loads).toBe(4);
  await expect(filesOf([['a', 'b', 'c']], options)).rejects.toThrow('larger than 25 bytes');
});
