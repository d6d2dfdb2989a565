// Measures false positives among healthy members while other members stall repeatedly (Dadgar, Phillips and
// Currey, "Lifeguard", section 5).
import type { SwimSettings } from '../../../../packages/gossip/dist/core/index.js';
import { detect } from './detection.ts';
import { Group, type GroupOptions } from './group.ts';
import { median } from './sample.ts';

export interface StallOptions extends Pick<GroupOptions, 'seed' | 'isConnected'> {
  readonly settings: SwimSettings;
  /**
   * The kind of stall. With `deaf`, timers run and messages are delayed, as in the paper. With `blocked`, the
   * event loop stops.
   */
  readonly how: 'deaf' | 'blocked';
  readonly hasLifeguard: boolean;
}

const nodes = 128;
const stallingMs = 60_000;
const healthyMs = 1_000;
const afterMs = 30_000;

/** Returns how often a healthy member is declared dead by another healthy member. */
export function falseDeaths(options: StallOptions, stalled: number, forMs: number): number {
  const group = groupOf(options);
  const victims = group.random.shuffle(group.nodes).slice(0, stalled);
  const ids = new Set(victims.map(({ nodeId }) => nodeId));
  let deaths = 0;
  group.onEvent = (observer, event) => {
    if (event.kind === 'member-dead' && !ids.has(observer.nodeId) && !ids.has(event.member.nodeId))
      deaths += 1;
  };
  for (let passedMs = 0; passedMs < stallingMs; passedMs += forMs + healthyMs) {
    for (const nodeId of ids) {
      const node = group.byId.get(nodeId);
      if (node === undefined) continue;
      if (options.how === 'deaf') group.holdMessages(node, forMs);
      else group.block(node, forMs);
    }
    group.pass(forMs + healthyMs);
  }
  group.pass(afterMs);
  return deaths;
}

/** Returns the median time until a crashed node is declared dead. */
export function trueDeathMs(options: StallOptions): number {
  return median(detect(groupOf(options), 40, 2).deadMs);
}

function groupOf({ settings, hasLifeguard, how, ...options }: StallOptions): Group {
  const group = new Group({
    ...options,
    settings: hasLifeguard ? settings : { ...settings, ...plainSwim },
    isUnaware: how === 'blocked' && !hasLifeguard,
  });
  group.form(nodes);
  group.until(() => group.isConverged, 60_000);
  return group;
}

/** The settings that disable Lifeguard: no local health multiplier, and a fixed suspicion timeout. */
const plainSwim = {
  awarenessMax: 0,
  suspicionMaxMultiplier: 1,
  suspicionConfirmations: 0,
  stallTimeoutMs: 0,
};
