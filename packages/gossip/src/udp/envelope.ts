// A datagram: version | nonce | AES-256-GCM of (sender | receiver's incarnation | number | message | latest version that the sender
// opens) | tag 16. The cluster's name is authenticated with it, so that a datagram of another cluster is noise here.
//
// Version 1 has a nonce of 12 bytes and one key for all: the first release opens no other. Version 2 has a nonce of 24 bytes, and by
// it a key of its own.
import { createCipheriv, createDecipheriv } from 'node:crypto';
import { lineEndVariants, type PeerIdentity } from '@actor/core/plugin';
import { bad, ByteReader, ByteWriter, readAddress, readCount, readNodeId } from '@actor/core/membership';
import { keyOf, type Secrets } from './keyring.ts';
import { type MessageKey, MessageKeys } from './xaes.ts';

/** The latest that this release opens. */
export const latestVersion = 2;
const nonceBytes = [0, 12, 24] as const;
const tagBytes = 16;
const cipherName = 'aes-256-gcm';
const datagramMaxBytes = 65_535;

export interface Packet {
  readonly from: PeerIdentity;
  /** The incarnation of the receiver that it is for. */
  readonly to: number;
  /** Greater than that of each earlier datagram of the sender, and near the clock in milliseconds. */
  readonly number: number;
  readonly message: Uint8Array;
}

export interface OpenedPacket extends Packet {
  /** The latest version that the sender opens. */
  readonly opens: number;
}

export class Envelopes {
  readonly #keyring: Secrets;
  readonly #clusterName: string;
  readonly #randomBytes: (length: number) => Uint8Array;
  readonly #keys = new Map<string, (nonce: Uint8Array) => MessageKey>();

  constructor(keyring: Secrets, clusterName: string, randomBytes: (length: number) => Uint8Array) {
    this.#keyring = keyring;
    this.#clusterName = clusterName;
    this.#randomBytes = randomBytes;
  }

  /** What sealing adds at most to a message of this sender. */
  overheadBytes(from: PeerIdentity): number {
    const most = Number.MAX_SAFE_INTEGER;
    const packet = { from, to: most, number: most, message: new Uint8Array() };
    // The length of a message takes a byte more than that of none.
    return this.seal(packet, latestVersion).length + 1;
  }

  /** @param opens - the latest version that the receiver opens */
  seal({ from, to, number, message }: Packet, opens: number): Uint8Array {
    const version = opens >= latestVersion ? latestVersion : 1;
    const { host, port } = from.address;
    const content = new ByteWriter().text(from.nodeId).whole(from.incarnation).text(host).whole(port);
    content.whole(to).whole(number).bytes(message).byte(latestVersion);
    const [secret = ''] = this.#keyring.secrets;
    const drawn = Buffer.from(this.#randomBytes(nonceBytes[version]));
    // Machines that were restored from one image may draw the same chance, but hardly in the same millisecond.
    if (version > 1) drawn.writeUIntBE(number % 2 ** 48, 0, 6);
    const { key, nonce } = this.#key(secret, version)(drawn);
    const cipher = createCipheriv(cipherName, key, nonce).setAAD(this.#label(version));
    const sealed = [cipher.update(content.finish()), cipher.final()];
    return Buffer.concat([Buffer.of(version), drawn, ...sealed, cipher.getAuthTag()]);
  }

  /** @throws {@link ActorError} ACTOR_BAD_FRAME for whatever was not sealed for this cluster with one of the secrets. */
  open(datagram: Uint8Array): OpenedPacket {
    const input = new ByteReader(this.#decrypt(datagram));
    const from = { nodeId: readNodeId(input), incarnation: readCount(input), address: readAddress(input) };
    const packet = { from, to: input.whole(), number: input.whole(), message: input.bytes(datagramMaxBytes) };
    // The first release ends here.
    return { ...packet, opens: input.isDone ? 1 : input.byte() };
  }

  #decrypt(datagram: Uint8Array): Uint8Array {
    const [version = 0] = datagram;
    const sealedAt = 1 + (nonceBytes[version] ?? 0);
    if (version === 0 || version > latestVersion || datagram.length < sealedAt + tagBytes)
      throw bad('it is no datagram of gossip');
    const drawn = datagram.subarray(1, sealedAt);
    const sealed = datagram.subarray(sealedAt, -tagBytes);
    const tag = datagram.subarray(-tagBytes);
    for (const secret of this.#accepted()) {
      const { key, nonce } = this.#key(secret, version)(drawn);
      const decipher = createDecipheriv(cipherName, key, nonce, { authTagLength: tagBytes });
      decipher.setAAD(this.#label(version)).setAuthTag(tag);
      const opened = decipher.update(sealed);
      try {
        decipher.final();
        return opened;
      } catch {
        // Another key may fit.
      }
    }
    throw bad('it is sealed with another secret, or for another cluster');
  }

  /** The secrets as they were given come first: they open nearly every datagram. */
  *#accepted(): Iterable<string> {
    const { secrets } = this.#keyring;
    yield* secrets;
    yield* secrets.flatMap(lineEndVariants).filter((variant) => !secrets.includes(variant));
  }

  #label(version: number): Buffer {
    return Buffer.from(`${version}/${this.#clusterName}`);
  }

  /** What makes the key of a message from its nonce. */
  #key(secret: string, version: number): (nonce: Uint8Array) => MessageKey {
    const id = `${version}/${secret}`;
    const known = this.#keys.get(id);
    if (known !== undefined) return known;
    // Those of secrets that were given up are forgotten.
    if (this.#keys.size >= latestVersion * lineEndVariants(secret).length * this.#keyring.secrets.length)
      this.#keys.clear();
    const key = keyOf(secret, this.#clusterName, version);
    const keys = new MessageKeys(key);
    const made = version === 1 ? (nonce: Uint8Array) => ({ key, nonce }) : keys.of.bind(keys);
    this.#keys.set(id, made);
    return made;
  }
}
