// A ref for whoever is registered as a service.

import type { ActorRef, ActorSystem, GroupRouting, Protocol } from '@actor/core';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { PeerLoads } from '../load/peer-loads.ts';
import type { Directory } from './directory.ts';
import { Ratings } from './ratings.ts';

/** Whom a router sends to, and how it picks one of them. */
export type RouterOptions = GroupRouting & {
  /** What the actors are registered as. */
  readonly service: string;
  /**
   * For `least-load`: messages stay in the zone of this node, `metadata.zone`, while its actors keep up.
   * @defaultValue true
   */
  readonly preferZone?: boolean | undefined;
};

export interface RouterParts {
  readonly system: Pick<ActorSystem, 'group'>;
  readonly directory: Directory;
  /** Undefined between the lives of the node. */
  readonly peers: () => PeerLoads | undefined;
}

/** The group checks whether the policy needs a key. */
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
        'needs the policy least-load: no other one knows when a zone has too much to do',
    }),
  },
);

/** See {@link ClusterManager.router}. */
export function routerTo<P extends Protocol>(
  protocol: P,
  options: RouterOptions,
  { system, directory, peers }: RouterParts,
): ActorRef<P> {
  const { service, preferZone = true, ...routing } = routerOptions.read(options);
  // Keys have a home, and a tell to all is for all; the others had better not wait for a member that may be gone.
  const isPicky = routing.policy !== 'consistent-hash' && routing.policy !== 'broadcast';
  const actors = (): readonly ActorRef[] =>
    isPicky ? directory.findTrusted(service, protocol) : directory.find(service, protocol);
  const ratings = new Ratings({ peers, preferZone, nodeOf: (ref) => directory.nodeOf(ref) });
  let found: readonly ActorRef[] = [];
  return system.group(protocol, {
    ...(routing as GroupRouting),
    address: `router://${service}`,
    actors: () => (found = actors()),
    ratings: () => ratings.of(found),
  });
}
