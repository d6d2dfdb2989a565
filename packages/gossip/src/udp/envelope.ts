// The encrypted envelope of a UDP datagram. Its layout is: version | nonce | ciphertext | 16-byte tag.
// The ciphertext is AES-256-GCM of: sender | receiver's incarnation | sequence number | message | sender's
// highest supported version. The cluster name is authenticated data, so datagrams from another cluster are
// rejected.
//
// Format version 2 has a 24-byte nonce, from which a key is derived for each message. Version 1 has a 12-byte
// nonce and one key for all messages. It is only read: the previous release sends it until it has learned the
// receiver's highest version, from a datagram or a rumour.
import { createCipheriv, createDecipheriv } from 'node:crypto';
import { lineEndVariants, type PeerIdentity } from '@actor/core/plugin';
import { bad, ByteReader, ByteWriter, readAddress, readCount, readNodeId } from '@actor/core/membership';
import { keyOf, type Secrets } from './keyring.ts';
import { type MessageKey, MessageKeys } from './xaes.ts';

/** The highest version of the datagram format that this code can decrypt. */
export const latestDatagramVersion = 2;
const nonceBytesByVersion = [0, 12, 24] as const;
const tagBytes = 16;
const cipherName = 'aes-256-gcm';
const datagramMaxBytes = 65_535;

export interface Packet {
  readonly from: PeerIdentity;
  /** The incarnation of the intended receiver. */
  readonly to: number;
  /**
   * The sequence number, which increases with each datagram and stays close to the wall clock in
   * milliseconds.
   */
  readonly number: number;
  readonly message: Uint8Array;
}

export class Envelopes {
  readonly #keyring: Secrets;
  readonly #clusterName: string;
  readonly #randomBytes: (length: number) => Uint8Array;
  readonly #keyDerivers = new Map<string, (nonce: Uint8Array) => MessageKey>();

  constructor(keyring: Secrets, clusterName: string, randomBytes: (length: number) => Uint8Array) {
    this.#keyring = keyring;
    this.#clusterName = clusterName;
    this.#randomBytes = randomBytes;
  }

  /** Returns the maximum number of bytes that the envelope adds to a message from this sender. */
  overheadBytes(from: PeerIdentity): number {
    const maxNumber = Number.MAX_SAFE_INTEGER;
    const packet = { from, to: maxNumber, number: maxNumber, message: new Uint8Array() };
    // Measure the overhead by encrypting an empty message. The message is preceded by its length, which takes
    // one byte for an empty message and two for a real one, so add one byte.
    return this.seal(packet).length + 1;
  }

  /** Encrypts a packet. */
  seal({ from, to, number, message }: Packet): Uint8Array {
    const version = latestDatagramVersion;
    const { host, port } = from.address;
    const content = new ByteWriter().text(from.nodeId).whole(from.incarnation).text(host).whole(port);
    content.whole(to).whole(number).bytes(message).byte(latestDatagramVersion);
    const [secret = ''] = this.#keyring.secrets;
    const wireNonce = Buffer.from(this.#randomBytes(nonceBytesByVersion[version]));
    // Start the nonce with the sequence number, which follows the wall clock. VMs restored from one image may
    // generate the same random bytes, but are unlikely to do so in the same millisecond.
    wireNonce.writeUIntBE(number % 2 ** 48, 0, 6);
    const { key, nonce } = this.#getKeyDeriver(secret, version)(wireNonce);
    const cipher = createCipheriv(cipherName, key, nonce).setAAD(this.#associatedData(version));
    const sealed = [cipher.update(content.finish()), cipher.final()];
    return Buffer.concat([Buffer.of(version), wireNonce, ...sealed, cipher.getAuthTag()]);
  }

  /**
   * Decrypts a datagram.
   * @throws {@link ActorError} ACTOR_BAD_FRAME if it was not encrypted for this cluster with one of the
   * secrets.
   */
  open(datagram: Uint8Array): Packet {
    const input = new ByteReader(this.#decrypt(datagram));
    const from = { nodeId: readNodeId(input), incarnation: readCount(input), address: readAddress(input) };
    return { from, to: input.whole(), number: input.whole(), message: input.bytes(datagramMaxBytes) };
  }

  #decrypt(datagram: Uint8Array): Uint8Array {
    const [version = 0] = datagram;
    const ciphertextOffset = 1 + (nonceBytesByVersion[version] ?? 0);
    if (version === 0 || version > latestDatagramVersion || datagram.length < ciphertextOffset + tagBytes)
      throw bad('the data is not a gossip datagram');
    const wireNonce = datagram.subarray(1, ciphertextOffset);
    const sealed = datagram.subarray(ciphertextOffset, -tagBytes);
    const tag = datagram.subarray(-tagBytes);
    for (const secret of this.#candidateSecrets()) {
      const { key, nonce } = this.#getKeyDeriver(secret, version)(wireNonce);
      const decipher = createDecipheriv(cipherName, key, nonce, { authTagLength: tagBytes });
      decipher.setAAD(this.#associatedData(version)).setAuthTag(tag);
      const opened = decipher.update(sealed);
      try {
        decipher.final();
        return opened;
      } catch {
        // Authentication failed, so try the next secret.
      }
    }
    throw bad('the datagram was encrypted with another secret or for another cluster');
  }

  /**
   * Yields the secrets to try for decryption: first the configured ones, then each with and without a
   * trailing line ending. A secret that was read from a file may differ between nodes only in that respect.
   */
  *#candidateSecrets(): Iterable<string> {
    const { secrets } = this.#keyring;
    yield* secrets;
    yield* secrets.flatMap(lineEndVariants).filter((variant) => !secrets.includes(variant));
  }

  #associatedData(version: number): Buffer {
    return Buffer.from(`${version}/${this.#clusterName}`);
  }

  /** Returns a function that derives a message's key from its nonce. */
  #getKeyDeriver(secret: string, version: number): (nonce: Uint8Array) => MessageKey {
    const id = `${version}/${secret}`;
    const known = this.#keyDerivers.get(id);
    if (known !== undefined) return known;
    // Clear the cache when it is full, which drops the keys of removed secrets.
    if (
      this.#keyDerivers.size >=
      latestDatagramVersion * lineEndVariants(secret).length * this.#keyring.secrets.length
    )
      this.#keyDerivers.clear();
    const key = keyOf(secret, this.#clusterName, version);
    const keys = new MessageKeys(key);
    const deriveKey = version === 1 ? (nonce: Uint8Array) => ({ key, nonce }) : keys.derive.bind(keys);
    this.#keyDerivers.set(id, deriveKey);
    return deriveKey;
  }
}
