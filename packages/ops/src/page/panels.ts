// All panels in two columns, which stand one below the other on a phone: first where trouble shows, then what the cluster does.

import { deadLetters, mailboxes, protocols, rates, waiting } from './actor-panels.ts';
import { entities, links, members, raft } from './cluster-panels.ts';
import type { Look } from './look.ts';
import type { Panel } from './panel.ts';
import { parts } from './parts-panel.ts';
import { traffic } from './traffic.ts';

export function panels({ snapshot, earlier }: Look): readonly (readonly Panel[])[] {
  const now = traffic(snapshot, earlier[0]);
  return [
    [members(snapshot), waiting(snapshot), mailboxes(snapshot), deadLetters(now)],
    [rates(now), protocols(now), raft(snapshot), links(snapshot), entities(snapshot), parts(snapshot)],
  ];
}
