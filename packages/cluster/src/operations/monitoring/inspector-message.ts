// The messages of the inspection protocol. A request is the size limit for the reply in bytes, and a reply is the inspection.

import { type RpcProtocol, rpcProtocol } from '../../clustering/remoting/node-rpc.ts';
import * as schema from '../../codec/schema.ts';
import type { Inspection } from './inspection.ts';

/**
 * The maximum list lengths to try, in order, until a reply fits its size limit. Lists have their most
 * important items first, so items are dropped from the end.
 */
const listLengthLimits = [100, 50, 20, 10, 5, 2, 0];
/** The maximum length of a string, such as an actor address, in a reply that has to be truncated. */
const stringMaxChars = 200;
const listFieldNames = [
  'members',
  'links',
  'entities',
  'shards',
  'longRuns',
  'groups',
  'protocols',
  'mailboxes',
  'asks',
  'deadLetters',
] as const satisfies readonly (keyof Inspection)[];

export const inspectionProtocol: RpcProtocol<number, Inspection> = rpcProtocol('inspections', 'bulk', {
  request: schema.count,
  // An inspection is only displayed, so it keeps the fields that a later release has added.
  reply: schema.satisfying<Inspection>(
    'an inspection',
    (node) =>
      schema.isFields(node) &&
      schema.isFields(node['health']) &&
      listFieldNames.every((name) => Array.isArray(node[name])),
  ),
});

/** Yields the inspection, and then copies of it with ever shorter lists. */
export function* shortenedInspections(node: Inspection): Iterable<Inspection> {
  yield node;
  for (const listMax of listLengthLimits) {
    const truncate = (_: string, value: unknown): unknown => {
      if (Array.isArray(value)) return value.slice(0, listMax);
      return typeof value === 'string' ? value.slice(0, stringMaxChars) : value;
    };
    yield JSON.parse(JSON.stringify({ ...node, isShortened: true }, truncate)) as Inspection;
  }
}
