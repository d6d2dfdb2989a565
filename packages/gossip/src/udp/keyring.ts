// The secrets that encrypt datagrams. To rotate without loss, add the new secret on every node, then use it
// on every node, then remove the old one.
import { hkdfSync } from 'node:crypto';
import { ActorError } from '@actor/core';
import { assertPrivateSecrets } from '@actor/core/plugin';

export const secretMinBytes = 16;
const keyBytes = 32;

/** A source of secrets that is read for each datagram. The first secret encrypts, and all of them decrypt. */
export interface Secrets {
  readonly secrets: readonly string[];
}

/**
 * The secrets that encrypt gossip datagrams. They can be rotated while the node runs.
 *
 * @example
 * const keyring = new Keyring(currentSecret);
 * const membership = gossip({ udp: keyring });
 * keyring.add(nextSecret); // on every node
 * keyring.use(nextSecret); // once every node has added it
 * keyring.remove(currentSecret); // once every node uses the next one
 */
export class Keyring {
  /** The current secrets. The first one encrypts, and all of them decrypt. */
  #secrets: readonly string[];

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID if the secret is shorter than 16 bytes. */
  constructor(secret: string) {
    this.#secrets = [validateSecret(secret)];
  }

  /** The current secrets. The first one encrypts, and all of them decrypt. */
  get secrets(): readonly string[] {
    return this.#secrets;
  }

  /** Adds a secret, so that datagrams encrypted with it are accepted. */
  add(secret: string): void {
    if (this.#secrets.includes(validateSecret(secret))) return;
    // A keyring doesn't know where its node listens.
    assertPrivateSecrets('::', [secret], 'gossip.udp');
    this.#secrets = [...this.#secrets, secret];
  }

  /**
   * Encrypts outgoing datagrams with this secret, which every node must already have.
   * @throws ACTOR_CONFIG_INVALID if the secret has not been added.
   */
  use(secret: string): void {
    if (!this.#secrets.includes(secret)) throw keyringError('add the secret to the keyring before using it');
    this.#secrets = [secret, ...this.#secrets.filter((each) => each !== secret)];
  }

  /**
   * Removes a secret, so that datagrams encrypted with it are rejected.
   * @throws ACTOR_CONFIG_INVALID if the secret is the one in use.
   */
  remove(secret: string): void {
    if (this.#secrets[0] === secret)
      throw keyringError('the secret in use cannot be removed; switch to another secret first');
    this.#secrets = this.#secrets.filter((each) => each !== secret);
  }
}

/**
 * Derives a datagram key from a secret. Each cluster name and datagram version gets a different key.
 *
 * @example
 * const key = keyOf(secret, 'shop');
 */
export function keyOf(secret: string, clusterName: string, version = 1): Buffer {
  const use = version === 1 ? '@actor/gossip datagrams' : `@actor/gossip datagrams ${version}`;
  return Buffer.from(hkdfSync('sha256', secret, clusterName, use, keyBytes));
}

function validateSecret(secret: string): string {
  // JavaScript callers can pass any value, such as an unset environment variable.
  if (typeof secret !== 'string') throw keyringError(`a secret must be a string, not ${typeof secret}`);
  if (Buffer.byteLength(secret) >= secretMinBytes) return secret;
  throw keyringError(`a secret must be at least ${secretMinBytes} bytes long`);
}

const keyringError = (reason: string): ActorError =>
  new ActorError('ACTOR_CONFIG_INVALID', `gossip.udp: ${reason}.`, { details: { path: 'gossip.udp' } });
