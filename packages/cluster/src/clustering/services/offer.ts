// One registration of an actor with the receptionist, and its lookup key.

import type { NodeId } from '@actor/core';

/** A registered actor, which is looked up by its protocol and service name. */
export interface RegisteredActor {
  /** The lookup key. See {@link toServiceKey}. */
  readonly key: string;
  readonly nodeId: NodeId;
  readonly path: string;
  /** The uid of the actor's incarnation, or undefined for any actor at that path. */
  readonly uid: number | undefined;
  /** The address at which this node reaches the actor. For a local actor, it is just the path. */
  readonly address: string;
}

/**
 * Returns the lookup key. It includes the protocol, so one service name can be used with several protocols.
 */
export const toServiceKey = (service: string, protocolName: string): string => `${protocolName}/${service}`;
