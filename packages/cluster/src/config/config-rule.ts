// Validation rules for the options that are specific to the cluster config.

import { formatAddress, isActorError, type Metadata, type NodeAddress, parseAddress } from '@actor/core';
import { type OptionRule, optionRules as rules, shown } from '@actor/core/plugin';
import { encodeMetadata } from '@actor/core/membership';

const nameMaxChars = 255;
const hostMaxBytes = 255;
const metadataMaxBytes = 4_096;

/** The longest allowed heartbeat interval. Without a limit, a peer could announce an interval so long that it would never become suspect. */
export const heartbeatMaxMs = 60_000;

// Validates a cluster name, node name or node id. The allowed characters are restricted because these names
// appear in URIs, certificates and log lines.
export const nameRule: OptionRule = (value) => {
  if (typeof value !== 'string' || !/^[A-Za-z0-9._-]+$/.test(value) || !/[A-Za-z0-9]/.test(value)) {
    return `must contain only letters, digits, dots, hyphens and underscores, with at least one letter or digit, not ${shown(value)}`;
  }
  return value.length > nameMaxChars ? `must be at most ${nameMaxChars} characters long` : undefined;
};

export const hostRule: OptionRule = (value) => {
  const message = `must be a host name or an IP address, without brackets or a port, not ${shown(value)}`;
  if (typeof value !== 'string' || /[[\]]/.test(value)) return message;
  // Reject `host:port`. It has exactly one colon, while an IPv6 address has at least two.
  if (/^[^:]*:[^:]*$/.test(value)) return message;
  if (new TextEncoder().encode(value).length > hostMaxBytes) {
    return `must be at most ${hostMaxBytes} bytes long`;
  }
  try {
    parseAddress(formatAddress({ host: value, port: 1 }));
    return undefined;
  } catch {
    return message;
  }
};

export const appVersionRule: OptionRule = rules.that(
  (value) => typeof value === 'string' && value.length <= nameMaxChars,
  `a string of at most ${nameMaxChars} characters`,
);

export const addressRule: OptionRule = (entry) => {
  try {
    const text = typeof entry === 'string' ? entry : formatAddress(entry as NodeAddress);
    return parseAddress(text).port === 0 ? 'has port 0, which cannot be connected to' : undefined;
  } catch (error) {
    return isActorError(error, 'ACTOR_CONFIG_INVALID')
      ? `${shown(entry)} is not a valid address; use host:port or [ipv6]:port`
      : `must be an address such as 'localhost:8081' (host:port) or { host, port }, but is ${shown(entry)}`;
  }
};

export const factoryRule: OptionRule = rules.that((value) => typeof value === 'function', 'a plugin factory');

export const transportFactoryRule: OptionRule = (value) =>
  typeof value === 'object' && value !== null && 'send' in value && !('onLink' in value)
    ? 'must be a plugin factory; for an object that only sends and receives bytes, pass basicTransport(() => object) of @actor/core/plugin'
    : factoryRule(value, shown);

export const consensusFactoryRule: OptionRule = (value) =>
  typeof value === 'function' && Reflect.get(value, 'order') === 'none'
    ? 'must guarantee a total order, as raft() does; pass gossip() as the gossip option instead'
    : factoryRule(value, shown);

export const serializerRule: OptionRule = (value) => {
  const message = rules.has('encode', 'decode')(value, shown);
  if (message !== undefined) return message;
  const serializerName: unknown = Reflect.get(value as object, 'name');
  return typeof serializerName === 'string' && /^[\x21-\x7e]{1,64}$/.test(serializerName)
    ? undefined
    : `must have a name of 1 to 64 printable ASCII characters without spaces, not ${shown(serializerName)}`;
};

export const interceptorRule: OptionRule = (value) => {
  const hasNoHooks = (): boolean =>
    ['send', 'handle', 'step'].every((hook) => Reflect.get(value as object, hook) === undefined);
  return (
    rules.interceptor(value, shown) ??
    (hasNoHooks() ? 'must define at least one of the hooks send, handle and step' : undefined)
  );
};

export const metadataRule: OptionRule = (value) => {
  const message = rules.object(value, shown);
  if (message !== undefined) return message;
  const invalid = Object.entries(value as object).filter(([, entry]) =>
    typeof entry === 'number'
      ? !Number.isFinite(entry)
      : typeof entry !== 'string' && typeof entry !== 'boolean',
  );
  if (invalid.length > 0) {
    const names = invalid.map(([key]) => key).join(', ');
    return `may only contain strings, finite numbers and booleans; invalid ${invalid.length === 1 ? 'key' : 'keys'}: ${names}`;
  }
  if (Object.hasOwn(value as Metadata, 'entities'))
    return 'has the key "entities", which the cluster uses to list the entity types of a node. Choose another key';
  const bytes = encodeMetadata(value as Metadata).length;
  return bytes <= metadataMaxBytes
    ? undefined
    : `is ${bytes} bytes when encoded, but the limit is ${metadataMaxBytes} bytes`;
};
