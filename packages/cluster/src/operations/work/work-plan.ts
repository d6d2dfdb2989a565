// Decides which node does which scan of a search for work, and in which order.

import { ActorError, type NodeId } from '@actor/core';
import { parseSource } from '../../entity-engine/outbox/queue-source.ts';
import type { NodeOffer, Stage } from './node-work.ts';

export interface PlannedScan {
  /** Orders the scans, and identifies one in a cursor. */
  readonly key: string;
  readonly stage: Stage;
  readonly name: string;
  readonly nodeId: NodeId;
}

/** Work mostly moves in this direction, so a search meets what has moved on while it ran. */
const stages: readonly Stage[] = ['reminders', 'messages', 'inputs', 'parents', 'runs'];

/**
 * Returns one scan for each body of data. The first node that offers it does it.
 * @param onlyType - Leaves out the scans that can't find work of this entity type.
 * @param gaps - If it is given, it receives the message of the error, and the plan leaves those types out.
 * @throws {@link ActorError} ACTOR_NO_ROUTE if a type that is not excepted has no host.
 */
export function planScans(
  offers: ReadonlyMap<NodeId, NodeOffer>,
  exceptTypes: readonly string[],
  onlyType?: string,
  gaps?: string[],
): readonly PlannedScan[] {
  const covered = new Set([...exceptTypes, ...[...offers.values()].flatMap((one) => one.hostedTypes)]);
  const isWanted = (type: string): boolean => type === (onlyType ?? type);
  const unhosted = new Set(
    [...offers.values()].flatMap((one) =>
      one.otherTypes.filter((type) => !covered.has(type) && isWanted(type)),
    ),
  );
  if (unhosted.size > 0) {
    const types = [...unhosted].toSorted();
    const why = `No node hosts "${types.join('", "')}", so the work there is unknown. Start a node that does, or name the types that you have retired in exceptTypes (--except-types).`;
    if (gaps === undefined) throw new ActorError('ACTOR_NO_ROUTE', why, { details: { types } });
    gaps.push(why);
  }
  const taken = new Set<string>();
  const scans: PlannedScan[] = [];
  for (const [nodeId, offer] of offers)
    for (const { stage, names } of offer.scans) {
      const keyOf = (name: string): string => `${stages.indexOf(stage)} ${name}`;
      const [name = ''] = names.toSorted();
      // Any store's queue may hold messages for the type.
      if (stage !== 'messages' && !isWanted(parseSource(name).type)) continue;
      if (!names.some((one) => taken.has(keyOf(one)))) scans.push({ key: keyOf(name), stage, name, nodeId });
      for (const one of names) taken.add(keyOf(one));
    }
  return scans.toSorted((a, b) => (a.key < b.key ? -1 : 1));
}
