// Names one run, reminder, dead letter or queued input, in the same way in a list, a confirmation and a report.

import type { PendingWork } from '@actor/cluster';
import { revealSpaces } from '../format.ts';
import { parseStoredValue } from '../timeline.ts';
import { messageLine } from './value.ts';
import { actorLink, type Content } from './widgets.ts';

export const nameWork = (item: PendingWork): string =>
  revealSpaces(
    item.kind === 'run' ? item.id : `${'name' in item ? item.name : 'input'} of ${item.type}/${item.id}`,
  );

/** Links to a sender or a receiver, unless it is not an entity, like `$sql`. */
export const entityLink = (key: string): Node | string =>
  key.startsWith('$') ? key : actorLink(`entity://${key}`);

export function renderWorkName(item: PendingWork): Content {
  const owner = entityLink(`${item.type}/${item.id}`);
  const { sender = '', payload, key } = item.failure ?? {};
  if (item.kind === 'run') return ['Run ', owner];
  if (item.kind === 'inputs') return [`Queued input ${key} of `, owner];
  if (item.kind === 'reminder') return ['Reminder ', messageLine({ name: item.name }), ' of ', owner];
  const message = messageLine({ name: item.name || '(hidden)', payload: parseStoredValue(payload) });
  return ['Message ', message, ' from ', entityLink(sender), ' to ', owner];
}
