// Applies the `inspect` options to an item of a list of work.

import type { PendingWork } from '../../entity-engine/context/pending-work.ts';
import { isNonEntityKey, parseEntityKey } from '../../entity-engine/persistence/entity-key.ts';
import { entityTypesQuotedIn } from './inspect-filter.ts';
import type { OutboxRequestContext } from './outbox-messages.ts';
import type { ConsoleReply } from './questions.ts';

const hiddenFields = { error: undefined, payload: undefined };

export async function toShownWork(
  item: PendingWork,
  visibilityOf: OutboxRequestContext['visibilityOf'],
): Promise<ConsoleReply<'findWork'>['items'][number]> {
  const { kind, type, failure } = item;
  const isHidden = ((await visibilityOf(type)) ?? 'nothing') === 'nothing';
  // As in the list of a store's dead letters, an operator can delete one whose receiver is hidden or retired.
  if (isHidden && item.kind === 'dead-letter' && failure !== undefined)
    return { ...item, name: '', failure: { ...failure, ...hiddenFields } };
  if (isHidden) return { kind, type };
  // A queue's own `inspect` option shows why its input can't start.
  if (failure === undefined || kind === 'inputs') return item;
  const { sender, error = '' } = failure;
  const senders = sender === undefined || isNonEntityKey(sender) ? [] : [parseEntityKey(sender).type];
  const shows = await Promise.all([type, ...senders, ...entityTypesQuotedIn(error)].map(visibilityOf));
  return shows.every((one) => one === 'all') ? item : { ...item, failure: { ...failure, ...hiddenFields } };
}
