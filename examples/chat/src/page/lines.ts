// Displays the open room's lines: the recent ones from its view, and older ones when the user scrolls up.

import { live } from '@actor/client/live';
import type { Line } from '../contract.ts';
import { linesMax } from '../rules.ts';
import { byId, watch } from './dom.ts';
import { lineView, type RoomRef, updateLine } from './line.ts';

const list = byId('lines');
const idOf = (view: Element | null): number => Number(view?.getAttribute('data-id') ?? 0);

/** Returns a function that stops the updates. */
export function showLines(room: RoomRef, onLine: (line: Line) => void): () => void {
  const left = new AbortController();
  const watchTop = loadOlderOnScroll(room, left.signal);
  list.replaceChildren();
  const stop = watch(live(room).recent(), ({ status, value: recent }) => {
    list.ariaBusy = String(recent === undefined);
    if (status !== 'live') return;
    const firstId = recent[0]?.id ?? 1;
    const unfinished = list.querySelector('[data-status="writing"]');
    // A tab that was offline may have missed lines that have left the view. It reloads them from the history.
    if (idOf(list.lastElementChild) < firstId - 1 || (unfinished && idOf(unfinished) < firstId))
      list.replaceChildren();
    for (const line of recent) {
      const view = list.querySelector<HTMLElement>(`[data-id="${line.id}"]`);
      if (view?.dataset['status'] === 'writing') updateLine(view, line);
      if (view) continue;
      list.append(lineView(room, line));
      if (list.childElementCount > linesMax) list.firstElementChild?.remove();
      if (list.childElementCount === 1) watchTop();
      onLine(line);
    }
  });
  return () => (stop(), left.abort());
}

/** Loads older lines when the top of the list is visible. Returns a function that rechecks the visibility. */
function loadOlderOnScroll(room: RoomRef, signal: AbortSignal): () => void {
  const recheck = (): void => {
    observer.disconnect();
    if (!signal.aborted) observer.observe(byId('top'));
  };
  const load = async (): Promise<void> => {
    const before = idOf(list.firstElementChild);
    observer.disconnect();
    const older = await room.ask.history({ before }, { signal });
    if (older.length === 0) return;
    if (before === idOf(list.firstElementChild)) list.prepend(...older.map((line) => lineView(room, line)));
    recheck();
  };
  const observer = new IntersectionObserver((entries) => {
    // Asks are not retried automatically. This one is read-only, so retrying it is safe.
    if (entries.at(-1)?.isIntersecting) load().catch(() => setTimeout(recheck, 1_000));
  });
  signal.addEventListener('abort', recheck);
  return recheck;
}
