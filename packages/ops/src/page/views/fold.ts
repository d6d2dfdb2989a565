// A button that shows or hides a large part of a value. The style sheet hides the element after a closed fold.

import { createElement } from '../elements.ts';
import { groupBy } from '../group-by.ts';

export function createFold(summary: string, content: Node | string): readonly HTMLElement[] {
  const toggle = createElement(
    'button',
    { type: 'button', class: 'fold', 'aria-expanded': 'false' },
    summary,
  );
  toggle.addEventListener('click', () => toggle.setAttribute('aria-expanded', `${!isOpen(toggle)}`));
  return [toggle, createElement('span', {}, content)];
}

/** Replaces the children of `parent`, and reopens the folds that the user had opened. */
export function replaceKeepingFolds(parent: Element, children: readonly (Node | string)[]): void {
  const before = foldsByField(parent);
  parent.replaceChildren(...children);
  for (const [field, toggles] of foldsByField(parent))
    for (const [at, toggle] of toggles.entries())
      if (isOpen(before.get(field)?.[at])) toggle.setAttribute('aria-expanded', 'true');
}

const isOpen = (toggle: Element | undefined): boolean => toggle?.getAttribute('aria-expanded') === 'true';

/** Groups the folds by the text before their value, which is the name of its field. */
const foldsByField = (parent: Element): ReadonlyMap<string, readonly Element[]> =>
  groupBy(parent.querySelectorAll('.fold'), (fold) => fold.parentElement?.previousSibling?.textContent ?? '');
