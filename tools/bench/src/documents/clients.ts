// A process of editors. An edit appends one character, and counts once another editor has received it.
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import type * as Y from 'yjs';
import { serve } from '../child.ts';
import { pollUntil } from '../poll.ts';
import { type Deployment, Editors } from './editors.ts';

export type ClientRequest =
  | ({ readonly kind: 'start' } & Deployment)
  /** Closes the earlier editors, and opens each document `editorCount` times. Replies with the time that took. */
  | { readonly kind: 'open'; readonly ids: readonly string[]; readonly editorCount: number }
  /** Inserts text, or an image, in each document. Replies with the time until all its editors have it. */
  | { readonly kind: 'insert'; readonly bytes: number; readonly isImage: boolean }
  /** Every editor types as fast as the next one receives its edits. Replies with the edits per second. */
  | { readonly kind: 'type'; readonly durationMs: number }
  /** Replies with the length of the first document, as a check. */
  | { readonly kind: 'length' }
  /** Replies with the number of connections that have ended by themselves. */
  | { readonly kind: 'countLosses' }
  /** Until `endProbe`, one editor makes an edit every few milliseconds. `endProbe` replies with their delays. */
  | { readonly kind: 'startProbe' | 'endProbe' | 'stop' };

const probeGapMs = 5;
const openingMax = 50;

let editors: Editors;
/** The editors of each open document. */
let groups: Y.Doc[][] = [];
let probe = { isOver: true, delaysMs: Promise.resolve<number[]>([]) };

async function open(ids: readonly string[], editorCount: number): Promise<void> {
  editors.closeAll();
  groups = [];
  for (let at = 0; at < ids.length; at += openingMax) {
    const opening = ids
      .slice(at, at + openingMax)
      .map((id) => Promise.all(Array.from({ length: editorCount }, () => editors.open(id))));
    groups.push(...(await Promise.all(opening)));
  }
}

async function insert(content: string | object): Promise<void> {
  for (const [first] of groups) {
    if (typeof content === 'string') first?.getText().insert(0, content);
    else first?.getText().insertEmbed(0, content);
  }
  const isComplete = (group: Y.Doc[]) =>
    group.every((doc) => doc.getText().length === group[0]?.getText().length);
  await pollUntil('all editors to have the content', () => groups.every(isComplete));
}

/** Makes one edit, and resolves when the witness has it. */
function edit(author: Y.Doc, witness: Y.Doc): Promise<void> {
  const clockIn = ({ store }: Y.Doc): number => {
    const last = store.clients.get(author.clientID)?.at(-1);
    return last ? last.id.clock + last.length : 0;
  };
  // Each author has its own text, as typists have their own places. Otherwise merging would dominate the clients' time.
  const text = author.getText(`${author.clientID}`);
  text.insert(text.length, 'x');
  return new Promise((resolve) => {
    const check = (): void => {
      if (clockIn(witness) < clockIn(author)) return;
      witness.off('afterAllTransactions', check);
      resolve();
    };
    witness.on('afterAllTransactions', check);
  });
}

async function type(durationMs: number): Promise<number> {
  const startMs = performance.now();
  let count = 0;
  const typists = groups.flatMap((group) =>
    group.map(async (author, at) => {
      for (; performance.now() < startMs + durationMs; count++) await edit(author, group.at(at - 1) as Y.Doc);
    }),
  );
  await Promise.all(typists);
  return count / ((performance.now() - startMs) / 1_000);
}

async function runProbe(): Promise<number[]> {
  const [author, witness] = groups[0] as [Y.Doc, Y.Doc];
  const delaysMs: number[] = [];
  do {
    const startMs = performance.now();
    await edit(author, witness);
    delaysMs.push(performance.now() - startMs);
    await pause(probeGapMs);
  } while (!probe.isOver);
  return delaysMs;
}

async function timed(body: () => Promise<void>): Promise<number[]> {
  const startMs = performance.now();
  await body();
  return [performance.now() - startMs];
}

async function handle(request: ClientRequest): Promise<number[]> {
  switch (request.kind) {
    case 'start':
      editors = new Editors(request);
      return [];
    case 'open':
      return timed(() => open(request.ids, request.editorCount));
    case 'insert': {
      const text = randomBytes(request.bytes * 0.75).toString('base64');
      return timed(() => insert(request.isImage ? { image: `data:image/png;base64,${text}` } : text));
    }
    case 'type':
      return [await type(request.durationMs)];
    case 'countLosses':
      return [editors.lostCount];
    case 'length':
      return [groups[0]?.[0]?.getText().length ?? 0];
    case 'startProbe':
      probe = { isOver: false, delaysMs: runProbe() };
      return [];
    case 'endProbe':
      probe.isOver = true;
      return probe.delaysMs;
    case 'stop':
      return [];
  }
}

// Each provider of y-websocket listens for the end of the process.
process.setMaxListeners(0);

serve(handle);
