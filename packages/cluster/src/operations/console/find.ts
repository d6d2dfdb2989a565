// Queries one page of entities for the console, along with the indexes and field types that its search form needs.

import { isActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { decodeTaggedJson } from './calls.ts';
import type { HostedEntityType } from './hosted-entity-type.ts';
import type { ConsoleReply, FieldType, ConsoleRequest } from './questions.ts';
import { toDisplayJson } from './display-json.ts';

const defaultPageSize = 50;
const fieldValueMaxChars = 200;
/** The timeout for counting, which may have to scan all matching entities. */
const countTimeoutMs = 2_000;

export async function findEntities(
  { entities, filter, cursors }: HostedEntityType,
  question: ConsoleRequest<'find'>,
): Promise<ConsoleReply<'find'>> {
  const { orderBy, descending, after, limit = defaultPageSize } = question;
  const { isUnredacted } = filter;
  const lists = await entities.lists();
  const form = { lists, types: await readFieldTypes(entities, lists) };
  try {
    const where = decodeTaggedJson(question.where) as never;
    const cursor = isUnredacted || after === undefined ? after : cursors.get(after);
    const [{ items, next }, total] = await Promise.all([
      entities.find({ where, orderBy, descending, after: cursor, limit }),
      entities.count({ where }, { timeoutMs: countTimeoutMs }).catch(() => undefined),
    ]);
    const showField = ([name, value]: [string, unknown]): [string, unknown] => [
      name,
      toDisplayJson(value, fieldValueMaxChars),
    ];
    return {
      ...form,
      total,
      next: isUnredacted || next === undefined ? next : cursors.createToken(next),
      items: items.map(({ id, ...fields }) => ({
        id,
        fields: Object.fromEntries(isUnredacted ? Object.entries(fields).map(showField) : []),
      })),
    };
  } catch (error) {
    // Return the form data even for an invalid query, so that the operator can correct the query.
    if (isActorError(error, 'ACTOR_CONFIG_INVALID')) return { ...form, items: [], why: messageOf(error) };
    throw error;
  }
}

/**
 * Reads the types of the indexed fields from the last entry of each list, because an index doesn't declare them.
 * Null sorts first, so that entry has a value for the list's first field if any entity has one.
 */
async function readFieldTypes(
  entities: HostedEntityType['entities'],
  lists: readonly (readonly string[])[],
): Promise<Readonly<Record<string, FieldType>>> {
  const firstFields = new Set(lists.map(([first]) => first));
  const pages = await Promise.allSettled(
    Array.from(firstFields, (orderBy) =>
      entities.find({ orderBy, descending: true, limit: 1, allowIncomplete: true }),
    ),
  );
  // A list that is still being built can't be read. That must not fail a query that doesn't need the list.
  const values = pages
    .flatMap((page) => (page.status === 'fulfilled' ? page.value.items : []))
    .flatMap((item) => Object.entries(item) as [string, unknown][])
    .filter(([, value]) => value !== null);
  return Object.fromEntries(
    values.map(([name, value]) => [name, (typeof value === 'object' ? 'date' : typeof value) as FieldType]),
  );
}
