// Names the unfinished children of a workflow run, and the deeper runs that hold them up.

import type { ConsoleEntity } from '@actor/cluster';
import {
  type Descendant,
  type Descendants,
  describeDescendant,
  findDescendants,
} from '../run-descendants.ts';
import { renderFoldedList } from './fold.ts';
import type { ConsoleSession } from './session.ts';
import { actorLink, Card, createBox, describeRequestError, mutedText } from './widgets.ts';

/** Creates the card. It is hidden while the run has no unfinished children. */
export function childrenCard(session: ConsoleSession, entity: ConsoleEntity): Card<Descendants> {
  const load = async (): Promise<Descendants> => {
    const { run } = await session.request('entity', { ...entity, isBrief: true });
    card.element.hidden = (run?.children ?? []).length === 0;
    return findDescendants(
      async (question) => {
        // The search can take thousands of requests.
        if (!card.element.isConnected) throw new Error('The user has left the page.');
        return session.request('entity', question);
      },
      run,
      describeRequestError,
    );
  };
  const card: Card<Descendants> = new Card(session, 'Child runs', load, ({ runs, isComplete }) => {
    return [
      renderFoldedList(runs, (run) => [renderDescendant(run)]),
      isComplete
        ? runs.length === 0 && mutedText('No child is in progress.')
        : mutedText('Not all descendants were read. The Workflows view lists the stuck runs.'),
    ];
  });
  card.element.hidden = true;
  return card;
}

function renderDescendant(run: Descendant): HTMLElement {
  const { kind, id, state } = run;
  return createBox(
    'p',
    state === 'stuck' ? 'caveat' : '',
    actorLink(`entity://${kind}/${id}`),
    ` ${describeDescendant(run)}`,
  );
}
