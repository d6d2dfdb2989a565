// Builds the page's elements. A string becomes a text node, so a title or a name can't inject markup.

import { profileOf } from '../contract.ts';

export const byId = <E extends HTMLElement>(id: string): E => document.getElementById(id) as E;

export function element<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  className: string,
  ...children: (Node | string)[]
): HTMLElementTagNameMap[K] {
  const created = Object.assign(document.createElement(tag), { className });
  created.append(...children);
  return created;
}

export const button = (className: string, label: string, onclick: () => void): HTMLButtonElement =>
  Object.assign(element('button', className, label), { onclick });

const shownInputs = new WeakMap<Element, string>();

/** Rebuilds a list only if its inputs have changed, because replacing a control under the pointer loses its click. */
export function update(list: HTMLElement, inputs: unknown, build: () => Node[]): void {
  const json = JSON.stringify(inputs);
  if (shownInputs.get(list) === json) return;
  shownInputs.set(list, json);
  const focused = list.contains(document.activeElement) && document.activeElement?.ariaLabel;
  list.replaceChildren(...build());
  for (const control of list.querySelectorAll<HTMLElement>('[aria-label]'))
    if (control.ariaLabel === focused) control.focus();
}

/** Ignores the second click of a double click. */
export function onSingleClick(id: string, handle: () => void): void {
  byId(id).addEventListener('mousedown', (event) => event.detail > 1 && event.preventDefault());
  byId(id).addEventListener('click', ({ detail }) => detail > 1 || handle());
}

type Action = 'paste' | 'saveVersion' | 'viewVersion';
let failedAction: Action | undefined;

/** Call it when the user starts an action, so that the message of an earlier attempt isn't taken for this one's. */
export function clearMessageOf(action: Action): void {
  if (failedAction === action) showMessage('');
}

/** Says why something that the user asked for didn't happen, until the user closes the message or repeats the action. */
export function showMessage(text: string, action?: Action): void {
  failedAction = action;
  byId('message-text').textContent = text;
  byId('message').hidden = text === '';
}

export const displayName = (user: string): string => profileOf(user).name;

/** Returns the user's initials, in the color of their cursor. */
export function avatar(user: string): HTMLElement {
  const { name, color } = profileOf(user);
  const created = Object.assign(element('span', 'avatar', name.replace(/[^A-Z]/g, '')), { title: name });
  created.style.background = color;
  return created;
}
