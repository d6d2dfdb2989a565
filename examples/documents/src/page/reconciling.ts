// Keeps Quill's screen equal to the shared text. y-quill passes on each change, but the two models differ: Yjs merges
// "bullet" and "quote" into a line that has both, while Quill shows whichever came last. They also differ in whether
// the last line ends with a newline. So the screen is derived from the shared text, by one rule in all tabs.

import type Quill from 'quill';
import type { Op } from 'quill';
import type { QuillBinding } from 'y-quill';
import type * as Y from 'yjs';
import { Delta } from './delta.ts';

/** A line shows only the first of these that it has. */
const exclusiveFormats = ['table', 'code-block', 'list', 'header', 'blockquote'];

export function contentsOf(text: Y.Text): Delta {
  const contents = new Delta();
  for (const { insert = '', attributes = {} } of text.toDelta() as Op[]) {
    const hidden = exclusiveFormats.filter((name) => attributes[name]).slice(1);
    contents.insert(
      insert,
      Object.fromEntries(Object.entries(attributes).filter(([name]) => !hidden.includes(name))),
    );
  }
  const last = contents.ops.at(-1)?.insert;
  return typeof last === 'string' && last.endsWith('\n') ? contents : contents.insert('\n');
}

/**
 * After the user's own edit, it corrects the shared text, and after any other, the screen. Returns a function that
 * stops it.
 */
export function reconcile(quill: Quill, binding: QuillBinding): () => void {
  const { doc, type: text } = binding;
  let source: 'screen' | 'text' | undefined;
  function correct(): void {
    const [shown, shared, from] = [quill.getContents(), contentsOf(text), source];
    source = undefined;
    if (from === undefined) return;
    const difference = from === 'text' ? shown.diff(shared) : shared.diff(shown);
    if (difference.length() === 0) return;
    if (from === 'text') quill.updateContents(difference, binding as never);
    else doc.transact(() => text.applyDelta(difference.ops), binding);
    source = undefined;
  }
  function schedule(_: unknown, { origin }: Pick<Y.Transaction, 'origin'>): void {
    if (source === undefined) queueMicrotask(correct);
    source = origin === binding && source !== 'text' ? 'screen' : 'text';
  }
  text.observe(schedule);
  schedule(undefined, { origin: undefined });
  return () => {
    text.unobserve(schedule);
    source = undefined;
  };
}
