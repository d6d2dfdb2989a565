// Renders one chat line.

import { type ClientRef, reliable } from '@actor/client';
import type { Line, Room } from '../contract.ts';
import { bot } from '../rules.ts';
import { avatar, button, element, displayName } from './dom.ts';
import { me } from './session.ts';

export type RoomRef = ClientRef<typeof Room>;

const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'short' });

export function lineView(room: RoomRef, line: Line): HTMLElement {
  const { id, by, atMs } = line;
  const head = element(
    'header',
    '',
    element('b', '', displayName(by)),
    element('time', '', clock.format(atMs)),
  );
  const kind = by === me ? 'mine' : by === bot ? 'bot' : '';
  const view = element('li', `line ${kind}`, avatar(by), head, element('p', 'text'));
  // If this fails, the answer continues and its button stays.
  const stop = (): void => void reliable(room).tell.stop({ id }).catch(console.warn);
  if (line.status === 'writing') view.append(button('stop', 'Stop', stop));
  updateLine(view, line);
  return view;
}

export function updateLine(view: HTMLElement, { id, text, status }: Line): void {
  Object.assign(view.dataset, { id, status });
  view.querySelector('.text')?.replaceChildren(text);
  if (status !== 'writing') view.querySelector('.stop')?.remove();
}
