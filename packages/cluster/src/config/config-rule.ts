// The rules of the options that only a cluster's config has.

import { formatAddress, isActorError, type Metadata, type NodeAddress, parseAddress } from '@actor/core';
import { type OptionRule, optionRules as rules, shown } from '@actor/core/plugin';
import { encodeMetadata } from '@actor/core/membership';

const nameMax = 255;
const hostMaxBytes = 255;
const metadataMaxBytes = 4_096;

/** A rhythm slower than this is no heartbeat; a peer that claimed one could never be suspected. */
export const heartbeatMaxMs = 60_000;

// Names become part of URIs, certificates and log lines.
export const name: OptionRule = (value) => {
  if (typeof value !== 'string' || !/^[A-Za-z0-9._-]+$/.test(value) || !/[A-Za-z0-9]/.test(value)) {
    return `must be made of letters, digits, dots, hyphens and underscores, a letter or a digit among them, not ${shown(value)}`;
  }
  return value.length > nameMax ? `must have at most ${nameMax} characters` : undefined;
};

export const host: OptionRule = (value) => {
  const fault = `must be a host name or an IP address, without brackets and without port, not ${shown(value)}`;
  if (typeof value !== 'string' || /[[\]]/.test(value)) return fault;
  // One colon alone is that of a port.
  if (/^[^:]*:[^:]*$/.test(value)) return fault;
  if (new TextEncoder().encode(value).length > hostMaxBytes) {
    return `must have at most ${hostMaxBytes} bytes`;
  }
  try {
    parseAddress(formatAddress({ host: value, port: 1 }));
    return undefined;
  } catch {
    return fault;
  }
};

export const appVersion: OptionRule = rules.that(
  (value) => typeof value === 'string' && value.length <= nameMax,
  `a text of at most ${nameMax} characters`,
);

export const address: OptionRule = (entry) => {
  try {
    const text = typeof entry === 'string' ? entry : formatAddress(entry as NodeAddress);
    return parseAddress(text).port === 0 ? 'has port 0, which nobody can dial' : undefined;
  } catch (error) {
    return isActorError(error, 'ACTOR_CONFIG_INVALID')
      ? `${shown(entry)} is no address; write host:port or [ipv6]:port`
      : `must be an address such as 'localhost:8081' (host:port) or { host, port }, but is ${shown(entry)}`;
  }
};

export const factory: OptionRule = rules.that((value) => typeof value === 'function', "a plugin's factory");

export const orderedFactory: OptionRule = (value) =>
  typeof value === 'function' && Reflect.get(value, 'order') === 'none'
    ? 'must put everything in one order, as raft() does; gossip() belongs under gossip'
    : factory(value, shown);

export const serializer: OptionRule = (value) => {
  const fault = rules.has('encode', 'decode')(value, shown);
  if (fault !== undefined) return fault;
  const called: unknown = Reflect.get(value as object, 'name');
  return typeof called === 'string' && /^[\x21-\x7e]{1,64}$/.test(called)
    ? undefined
    : `must have a name of 1 to 64 printable ASCII characters without spaces, not ${shown(called)}`;
};

export const interceptor: OptionRule = (value) => {
  const isIdle = (): boolean =>
    ['send', 'handle', 'step'].every((hook) => Reflect.get(value as object, hook) === undefined);
  return (
    rules.interceptor(value, shown) ??
    (isIdle() ? 'has neither send nor handle, so it does nothing' : undefined)
  );
};

export const metadata: OptionRule = (value) => {
  const fault = rules.object(value, shown);
  if (fault !== undefined) return fault;
  const wrong = Object.entries(value as object).filter(([, each]) =>
    typeof each === 'number' ? !Number.isFinite(each) : typeof each !== 'string' && typeof each !== 'boolean',
  );
  if (wrong.length > 0) {
    const names = wrong.map(([key]) => key).join(', ');
    return `may hold texts, finite numbers and booleans; ${names} ${wrong.length === 1 ? 'is none' : 'are none'} of them`;
  }
  if (Object.hasOwn(value as Metadata, 'entities'))
    return 'has the key "entities", which the cluster uses to list the entity types of a node. Choose another key';
  const bytes = encodeMetadata(value as Metadata).length;
  return bytes <= metadataMaxBytes
    ? undefined
    : `takes ${bytes} bytes of the ${metadataMaxBytes} it may take`;
};
