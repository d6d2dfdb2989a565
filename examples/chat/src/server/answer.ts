// The bot. Each answer is a workflow run, which continues after the last stored word if its node fails.

import { ask, protocol } from '@actor/core';
import { workflow } from '@actor/workflow';
import { type Line, Room } from '../contract.ts';
import type { Model } from './model.ts';

/** An answer is stopped at this length, which keeps the room's state under its 1 MB limit. */
const answerMaxLength = 1_500;

export const Answer = protocol('answer', {
  run: ask<{ room: string; id: number; question: string }, Line['status']>(),
});

export const answer = workflow(Answer, (run, { room, id, question }, model: Model) =>
  run.step(
    'model',
    async ({ entities, signal }): Promise<Line['status']> => {
      const ref = entities(Room).get(room);
      // Each execution continues after the stored words, so its calls need no keys.
      const options = { repeats: 'accepted' } as const;
      const written = (await ref.ask.history({ before: id + 1 }, options)).at(-1)?.text ?? '';
      let { length } = written;
      for await (const text of model({ question, written, signal })) {
        if ((length += text.length) > answerMaxLength) return 'stopped';
        await ref.ask.extendAnswer({ id, text }, options);
      }
      return 'done';
    },
    { retry: { max: 0, exhausted: 'throw' } },
  ),
);
