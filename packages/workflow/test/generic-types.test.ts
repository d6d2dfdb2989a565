// Tests code that is generic over a workflow's protocol. The type checker makes most of the assertions.

import { ask, type Protocol, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { type InputOf, type ResultOf, type Run, workflow, type WorkflowMessages } from '../src/index.ts';

type Body<M extends WorkflowMessages> = (run: Run<M>, input: InputOf<M>) => Promise<ResultOf<M>>;

const plain = <M extends WorkflowMessages>(of: Protocol<M>, body: Body<M>) => workflow(of, body);

const delayed = <M extends WorkflowMessages>(of: Protocol<M>, body: Body<M>) =>
  workflow(of, async (run, input) => {
    await run.sleep('delay', 1);
    return body(run, input);
  });

test.each([plain, delayed])('a generic wrapper can name its types with InputOf and ResultOf (%#)', (wrap) => {
  const Length = protocol('length', { run: ask<string, number>() });
  expect(wrap(Length, async (_, text) => text.length).protocol).toBe(Length);
});
