// The gauges that describe a node and its cluster. They are updated whenever the metrics are read.

import type { CapacityUsage, Gauge, Labels, Member, MemberStatus, Metrics, Unsubscribe } from '@actor/core';
import type {
  EntitiesInspection,
  ShardsInspection,
} from '../../entity-engine/entities/entities-inspection.ts';
import type { LinkInspection } from './inspection.ts';
import { registerIndexGauges } from './entity-health.ts';
import type { OutboxInspection } from '../../entity-engine/outbox/outbox-inspection.ts';
import { OutboxGauges } from './outbox-metrics.ts';

export interface NodeMetricsSource {
  members(): readonly Member[];
  links(): readonly LinkInspection[];
  entities(): readonly EntitiesInspection[];
  shards(): readonly ShardsInspection[];
  outbox(): readonly OutboxInspection[];
  wallMs(): number;
  load(): number | undefined;
  isPaused(): boolean;
  isWithdrawn(): boolean;
  capacity(): readonly CapacityUsage[];
  /** Returns the health warnings, except those about capacity limits. */
  warnings(): readonly string[];
  /** Returns the id of the leader, undefined if no leader is known, and null if no consensus is configured. */
  leader(): string | undefined | null;
}

const memberStatuses: readonly MemberStatus[] = ['alive', 'suspect', 'left', 'dead'];

/**
 * Registers the node's gauges, and returns a function that stops updating them. The gauges stay unset if `metrics` has no `beforeRead`
 * hook.
 */
export function registerNodeMetrics(metrics: Metrics, node: NodeMetricsSource): Unsubscribe | undefined {
  const members = metrics.gauge('actor_members', 'Number of cluster members known to this node, by status.');
  const queues = new PeerGauge(
    metrics.gauge('actor_send_queue_bytes', 'Bytes of messages that a peer has not yet acknowledged.'),
  );
  const failedReminders = metrics.gauge(
    'actor_reminders_failed',
    'Number of reminders that have failed and will not be retried.',
  );
  const unreadable = metrics.gauge(
    'actor_entities_unreadable',
    'Number of entities whose stored state the application on this node cannot read.',
  );
  const load = metrics.gauge('actor_node_load', 'Event loop utilization, from 0 to 1.');
  const typeLoad = metrics.gauge(
    'actor_entities_load',
    'Event loop utilization caused by an entity type, from 0 to 1.',
  );
  const owned = metrics.gauge('actor_shards_owned', 'Number of shards that this node owns.');
  const leaderKnown = metrics.gauge(
    'actor_raft_leader_known',
    '1 if this node knows the current leader, otherwise 0.',
  );
  const capacity = new CapacityGauges(metrics);
  const warnings = metrics.gauge(
    'actor_health_warnings',
    'Number of health warnings, excluding capacity warnings.',
  );
  const paused = metrics.gauge('actor_paused', '1 if this node is paused, otherwise 0.');
  const withdrawn = metrics.gauge(
    'actor_withdrawn',
    '1 if this node has given up its entities because it is impaired, otherwise 0.',
  );
  const setIndexGauges = registerIndexGauges(metrics);
  const outbox = new OutboxGauges(metrics);
  return metrics.beforeRead?.(() => {
    capacity.set(node.capacity());
    paused.set(node.isPaused() ? 1 : 0);
    withdrawn.set(node.isWithdrawn() ? 1 : 0);
    warnings.set(node.warnings().length);
    const currentMembers = node.members();
    for (const status of memberStatuses)
      members.set(currentMembers.filter((member) => member.status === status).length, { status });
    queues.set(node.links());
    for (const { kind, failedReminders: failed, unreadable: unreadableCount } of node.entities()) {
      if (failed !== undefined) failedReminders.set(failed, { entities: kind });
      if (unreadableCount !== undefined) unreadable.set(unreadableCount, { entities: kind });
    }
    setIndexGauges(node.entities());
    outbox.set(node.outbox(), node.wallMs());
    load.set(node.load() ?? 0);
    for (const shards of node.shards()) {
      owned.set(shards.owned, { entities: shards.kind });
      typeLoad.set(shards.load ?? 0, { entities: shards.kind });
    }
    const leader = node.leader();
    if (leader !== null) leaderKnown.set(leader === undefined ? 0 : 1);
  });
}

/**
 * The gauges for capacity limits. A metric series can't be removed, so the usage of a limit that is no longer
 * reported is set to 0.
 */
class CapacityGauges {
  readonly #usedGauge: Gauge;
  readonly #maxGauge: Gauge;
  #reportedLabels: readonly Labels[] = [];

  constructor(metrics: Metrics) {
    this.#usedGauge = metrics.gauge('actor_capacity_used', 'How much of a capacity limit is in use.');
    this.#maxGauge = metrics.gauge(
      'actor_capacity_max',
      'The capacity limit, in the unit of actor_capacity_used.',
    );
  }

  set(usages: readonly CapacityUsage[]): void {
    for (const labels of this.#reportedLabels) this.#usedGauge.set(0, labels);
    this.#reportedLabels = usages.map(({ limit, scope = '', used, max }) => {
      const labels = { limit, scope };
      this.#usedGauge.set(used, labels);
      this.#maxGauge.set(max, labels);
      return labels;
    });
  }
}

/** A gauge with one series for each peer. The series of a peer that has left is set to 0. */
class PeerGauge {
  readonly #gauge: Gauge;
  #peers: readonly string[] = [];

  constructor(gauge: Gauge) {
    this.#gauge = gauge;
  }

  set(links: readonly LinkInspection[]): void {
    for (const peer of this.#peers) this.#gauge.set(0, { peer });
    for (const { nodeId, queuedBytes } of links) this.#gauge.set(queuedBytes, { peer: nodeId });
    this.#peers = links.map(({ nodeId }) => nodeId);
  }
}
