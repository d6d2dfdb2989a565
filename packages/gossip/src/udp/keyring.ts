// The keys of datagrams. Rotation loses nothing: every node learns the new secret, then every node uses it, then every node
// forgets the old one.
import { hkdfSync } from 'node:crypto';
import { ActorError } from '@actor/core';

export const secretMinBytes = 16;
const keyBytes = 32;

/** Read at each datagram. The first one seals; all open. */
export interface Secrets {
  readonly secrets: readonly string[];
}

export class Keyring {
  /** The first one seals; all open. */
  #secrets: readonly string[];

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID for a secret of less than 16 bytes. */
  constructor(secret: string) {
    this.#secrets = [checked(secret)];
  }

  /** The first one seals; all open. */
  get secrets(): readonly string[] {
    return this.#secrets;
  }

  /** From now on messages under this secret are understood. */
  add(secret: string): void {
    if (!this.#secrets.includes(checked(secret))) this.#secrets = [...this.#secrets, secret];
  }

  /** From now on messages go out under this secret, which all nodes must have. @throws ACTOR_CONFIG_INVALID unless it was added. */
  use(secret: string): void {
    if (!this.#secrets.includes(secret)) throw fault('only a secret that was added can be used');
    this.#secrets = [secret, ...this.#secrets.filter((each) => each !== secret)];
  }

  /** From now on messages under this secret are refused. @throws ACTOR_CONFIG_INVALID for the one in use. */
  remove(secret: string): void {
    if (this.#secrets[0] === secret) throw fault('the secret in use can not be removed');
    this.#secrets = this.#secrets.filter((each) => each !== secret);
  }
}

/** A secret is good for every cluster and every version of datagrams: each has a key of its own from it. */
export function keyOf(secret: string, clusterName: string, version = 1): Buffer {
  const use = version === 1 ? '@actor/gossip datagrams' : `@actor/gossip datagrams ${version}`;
  return Buffer.from(hkdfSync('sha256', secret, clusterName, use, keyBytes));
}

function checked(secret: string): string {
  // From JavaScript, or an environment variable that is not there.
  if (typeof secret !== 'string') throw fault(`a secret is a text, not ${typeof secret}`);
  if (Buffer.byteLength(secret) >= secretMinBytes) return secret;
  throw fault(`a secret has at least ${secretMinBytes} bytes`);
}

const fault = (why: string): ActorError =>
  new ActorError('ACTOR_CONFIG_INVALID', `gossip.udp: ${why}.`, { details: { path: 'gossip.udp' } });
