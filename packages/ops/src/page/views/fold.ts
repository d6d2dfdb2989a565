// A button that shows or hides a large part of a value. The style sheet hides the element after a closed fold.

import { createElement } from '../elements.ts';
import { formatCount } from '../format.ts';
import { groupBy } from '../group-by.ts';

const [unfoldedRowsMax, rowsMax] = [5, 1_000];

export function createFold(summary: string, content: Node | string): readonly HTMLElement[] {
  const toggle = createElement(
    'button',
    { type: 'button', class: 'fold', 'aria-expanded': 'false' },
    summary,
  );
  toggle.addEventListener('click', () => toggle.setAttribute('aria-expanded', `${!isOpen(toggle)}`));
  return [toggle, createElement('span', {}, content)];
}

/** Renders the first items of a list, and folds the rest. */
export function renderFoldedList<T>(
  items: readonly T[],
  render: (item: T) => readonly (Node | string | false | undefined)[],
): HTMLElement {
  const rows = items
    .slice(0, rowsMax)
    .map((item) =>
      createElement('li', {}, ...render(item).filter((part) => part !== false && part !== undefined)),
    );
  if (items.length > rowsMax)
    rows.push(createElement('li', {}, `and ${formatCount(items.length - rowsMax)} more`));
  const rest = rows.splice(unfoldedRowsMax);
  const fold =
    rest.length > 0
      ? createFold(`${formatCount(items.length - unfoldedRowsMax)} more`, createElement('ul', {}, ...rest))
      : [];
  return createElement('div', {}, createElement('ul', {}, ...rows), ...fold);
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
