// Creates a ref that routes each message to one of the actors registered as a service.

import type { ActorRef, ActorSystem, GroupRouting, Protocol } from '@actor/core';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { PeerLoads } from '../load/peer-loads.ts';
import type { Directory } from './directory.ts';
import { Ratings } from './ratings.ts';

/** The service that a router sends to, and the policy by which it picks an actor. */
export type RouterOptions = GroupRouting & {
  /** The service name under which the actors are registered. */
  readonly service: string;
  /**
   * For the `least-load` policy: keeps messages in this node's zone (`metadata.zone`) as long as the actors
   * there can keep up.
   * @defaultValue true
   */
  readonly preferZone?: boolean | undefined;
};

export interface RouterDependencies {
  readonly system: Pick<ActorSystem, 'group'>;
  readonly directory: Directory;
  /** Returns the peers' loads, or undefined between incarnations of the node. */
  readonly peers: () => PeerLoads | undefined;
}

/**
 * The validation rules for a router's options. Whether the policy needs a
 * `key` is checked later, by `system.group`.
 */
const routerOptions = new OptionTable<RouterOptions, 'key' | 'preferZone'>(
  {
    service: { rule: rules.text(256), required: true },
    policy: {
      rule: rules.oneOf('round-robin', 'random', 'least-load', 'consistent-hash', 'broadcast'),
      required: true,
    },
    key: { rule: rules.callable },
    preferZone: { rule: rules.flag },
  },
  {
    together: ({ policy, preferZone }) => ({
      preferZone:
        preferZone === true &&
        policy !== 'least-load' &&
        'requires the policy least-load, because no other policy can detect an overloaded zone',
    }),
  },
);

/** Creates a router for a service. See {@link ClusterManager.router}. */
export function createRouter<P extends Protocol>(
  protocol: P,
  options: RouterOptions,
  { system, directory, peers }: RouterDependencies,
): ActorRef<P> {
  const { service, preferZone = true, ...routing } = routerOptions.read(options);
  // Consistent hashing and broadcasts need the full list. The other policies skip suspect members, which may
  // be dead.
  const skipsSuspects = routing.policy !== 'consistent-hash' && routing.policy !== 'broadcast';
  const actors = (): readonly ActorRef[] =>
    skipsSuspects ? directory.findReachable(service, protocol) : directory.find(service, protocol);
  const ratings = new Ratings({ peers, preferZone, nodeOf: (ref) => directory.nodeOf(ref) });
  let found: readonly ActorRef[] = [];
  return system.group(protocol, {
    ...(routing as GroupRouting),
    address: `router://${service}`,
    actors: () => (found = actors()),
    ratings: () => ratings.ratingsOf(found),
  });
}
