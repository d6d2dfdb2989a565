// Implements `ctx.entities` and `ctx.publish` for the actors of a node. It uses only objects that outlive the
// node's incarnations, so handles and refs keep working after the node has rejoined the cluster.

import { ActorError, type ActorSystem, type ClusterContext } from '@actor/core';
import { entityAddress } from '../entity-engine/context/entity-address.ts';
import type { Topics } from '../clustering/services/topics.ts';

export function createClusterContext(system: ActorSystem, topics: Topics): ClusterContext {
  return {
    entities(protocol) {
      // JavaScript applications may pass the actor, which `cluster.entities` accepts.
      if (typeof protocol?.name !== 'string' || protocol.methods === undefined) {
        const why =
          'ctx.entities() takes a protocol. To host an entity type, pass its actor to cluster.entities().';
        throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'protocol' } });
      }
      return { get: (id) => system.ref(protocol, entityAddress({ type: protocol.name, id })) };
    },
    publish: (topic, value) => topics.publish(topic, value),
  };
}
