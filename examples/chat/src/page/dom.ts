// DOM helpers. Strings are inserted as text nodes, never as HTML, so user input can't inject markup.

import type { LiveView, ViewState } from '@actor/client/live';

export function element<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  className: string,
  ...children: (Node | string)[]
): HTMLElementTagNameMap[K] {
  const created = Object.assign(document.createElement(tag), { className });
  created.append(...children);
  return created;
}

export function button(className: string, label: string, onclick: () => void): HTMLButtonElement {
  return Object.assign(element('button', className, label), { onclick });
}

export const byId = <E extends HTMLElement>(id: string): E => document.getElementById(id) as E;

/** Returns a user's display name, such as `Calm Otter` for `Calm Otter#5f3a9c01`. */
export const displayName = (user: string): string => user.replace(/#.*/, '');

export function avatar(user: string): HTMLElement {
  const created = element('span', 'avatar', displayName(user).replace(/[^A-Z]/g, ''));
  created.style.setProperty('--hue', String(parseInt(user.slice(-4), 16) % 360));
  created.title = displayName(user);
  return created;
}

const failedViews = new Set<object>();

/** Calls `render` with each state of a view, and shows a notice while it has failed. Returns a function that stops. */
export function watch<T>(
  view: Pick<LiveView<T>, 'subscribe'>,
  render: (state: ViewState<T>) => void,
): () => void {
  const setFailed = (hasFailed: boolean): void => {
    failedViews[hasFailed ? 'add' : 'delete'](view);
    byId('trouble').hidden = failedViews.size === 0;
  };
  const unsubscribe = view.subscribe((state) => {
    // The client retries a failed watch by itself.
    if (state.status === 'failed') console.warn(state.error);
    setFailed(state.status === 'failed');
    render(state);
  });
  return () => (unsubscribe(), setFailed(false));
}
