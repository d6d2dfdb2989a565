// Renders the saved collections of an entity, one page of one collection at a time.

import type { ConsoleEntity, ConsoleQuestions } from '@actor/cluster';
import { PagedCard } from './paged-card.ts';
import type { ConsoleSession } from './session.ts';
import { inlineValue } from './value.ts';
import { createBox, labelledField, mutedText, select } from './widgets.ts';

type CollectionsCard = PagedCard<string, ConsoleQuestions['collection']['answer']>;

/** Creates the card. It is hidden while the entity has no collections. */
export function collectionsCard(session: ConsoleSession, entity: ConsoleEntity): CollectionsCard {
  let chosenName: string | undefined;
  const nameSelect = (names: readonly string[], name: string): HTMLElement => {
    const control = select(names);
    control.selectedIndex = names.indexOf(name);
    control.addEventListener('change', () => {
      chosenName = names[control.selectedIndex];
      void card.showFirstPage();
    });
    return labelledField('Collection', control);
  };
  const card: CollectionsCard = new PagedCard(
    session,
    'Collections',
    async (after) => {
      const page = await session.request('collection', { ...entity, name: chosenName, after });
      // A cursor belongs to one collection, so stay with it if another one is created before it.
      chosenName ??= page.name;
      return page;
    },
    ({ names, name, items, why }) => {
      if (name === undefined || names.length === 0) return [mutedText(why ?? 'No collections.')];
      const rows = items?.map(({ key, value }) =>
        createBox('div', 'step', createBox('strong', '', key), ' ', inlineValue(value)),
      );
      return [
        nameSelect(names, name),
        ...(rows ?? [mutedText('The application\'s "inspect" option hides the items.')]),
        rows?.length === 0 && mutedText('No items.'),
      ];
    },
    { isEmpty: ({ names }) => names.length === 0 },
  );
  return card;
}
