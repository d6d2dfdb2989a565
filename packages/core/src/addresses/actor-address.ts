// Converts the address of an actor on a node, such as `tcp://node-1:8081/shop/cart`, to and from its parts.

import { shown } from '../argument-checks.ts';
import { configError } from '../errors.ts';
import { formatAddress, type NodeAddress, parseAddress } from '../runtime/node.ts';

/** The address of an actor on a node. A node's `send`, `ref` and `join` accept it. */
export interface ActorAddress extends NodeAddress {
  /** The kind of the transport, such as `tcp`. */
  readonly scheme: string;
  /** The name of a top-level actor, followed by the names of its descendants, such as `shop/cart`. */
  readonly path: string;
}

const actorAddressPattern = /^([a-z][a-z0-9+.-]*):\/\/([^/]+:\d+)\/(.+)$/i;

/**
 * Parses `scheme://host:port/path`. The host is normalized as by {@link parseAddress}.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the string has another form.
 * @example
 * parseActorAddress('tcp://node-1:8081/greeter'); // { scheme: 'tcp', host: 'node-1', port: 8081, path: 'greeter' }
 */
export function parseActorAddress(text: string): ActorAddress {
  const [, scheme, node, path] = (typeof text === 'string' && actorAddressPattern.exec(text)) || [];
  if (scheme !== undefined && node !== undefined && path !== undefined)
    return { scheme: scheme.toLowerCase(), ...parseAddress(node), path };
  const message = `address: ${shown(text)} is not the address of an actor; write tcp://host:port/name.`;
  throw configError(message, { path: 'address', value: text });
}

/**
 * Returns a parsed address as a string. Any other value is returned unchanged, because JavaScript may pass a ref.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID for the address of a node, which names no actor.
 */
export function formatActorAddress(address: string | ActorAddress): string {
  if (typeof address === 'string' || typeof address?.host !== 'string') return address as string;
  const { scheme, path } = address;
  if (typeof scheme === 'string' && typeof path === 'string')
    return `${scheme}://${formatAddress(address)}/${path}`;
  const message = 'address: needs a scheme and a path. Pass a string, or the result of parseActorAddress().';
  throw configError(message, { path: 'address' });
}
