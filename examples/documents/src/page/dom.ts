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

export const displayName = (user: string): string => profileOf(user).name;

/** Returns the user's initials, in the color of their cursor. */
export function avatar(user: string): HTMLElement {
  const { name, color } = profileOf(user);
  const created = Object.assign(element('span', 'avatar', name.replace(/[^A-Z]/g, '')), { title: name });
  created.style.background = color;
  return created;
}
