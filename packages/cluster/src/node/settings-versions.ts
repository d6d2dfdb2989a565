// Asks other members which version of the agreed settings they go by, and answers those that ask. It belongs to one life of the node.
// A question is one byte, 0. An answer is a 1 and the version, as a double.

import { Buffer } from 'node:buffer';
import type { NodeId } from '@actor/core';
import type { Channel, PeerFeatures } from '@actor/core/plugin';
import { type StoredFormat, storedFormats } from './stored-formats.ts';

/** The feature of nodes that can change settings for the whole cluster. */
const agreedSettings = 'agreed-settings';

const [question, answer] = [0, 1];
const answerBytes = 9;

export interface SettingsVersionsOptions {
  readonly channel: Channel;
  readonly features: PeerFeatures;
  /** The other members. */
  readonly others: () => readonly NodeId[];
  readonly own: () => number;
}

export class SettingsVersions {
  readonly #others: () => readonly NodeId[];
  readonly #channel: Channel;
  readonly #features: PeerFeatures;
  /** Of those that were asked last. */
  #told = new Map<NodeId, number>();

  constructor({ channel, features, others, own }: SettingsVersionsOptions) {
    this.#others = others;
    this.#channel = channel;
    this.#features = features;
    for (const feature of [agreedSettings, ...storedFormats]) features.offer(feature);
    channel.receive(({ nodeId }, bytes) => {
      if (bytes[0] === question) channel.send(nodeId, answerOf(own()));
      else if (bytes[0] === answer && bytes.length >= answerBytes && this.#told.has(nodeId))
        this.#told.set(nodeId, Buffer.from(bytes).readDoubleBE(1));
    });
  }

  /** The members whose release knows no agreed settings. */
  get outdated(): readonly NodeId[] {
    const features = this.#features;
    return this.#others().filter(
      (nodeId) => features.isIntroduced(nodeId) && !features.isKnownBy(nodeId, agreedSettings),
    );
  }

  /** The members that have not said yet what their release knows. */
  get unknown(): readonly NodeId[] {
    return this.#others().filter((nodeId) => !this.#features.isIntroduced(nodeId));
  }

  /** A member whose handshake is still pending doesn't count. */
  allMembersSupport(format: StoredFormat): boolean {
    const features = this.#features;
    return this.#others().every(
      (nodeId) => !features.isIntroduced(nodeId) || features.isKnownBy(nodeId, format),
    );
  }

  /** The members that have not said that they have the version, or a later one. They are asked again. */
  lacking(version: number): readonly NodeId[] {
    const members = this.#others();
    this.#told = new Map(members.map((nodeId) => [nodeId, this.#told.get(nodeId) ?? 0]));
    const lacking = members.filter((nodeId) => (this.#told.get(nodeId) ?? 0) < version);
    for (const nodeId of lacking)
      if (this.#features.isKnownBy(nodeId, agreedSettings))
        this.#channel.send(nodeId, Uint8Array.of(question));
    return lacking;
  }
}

function answerOf(version: number): Uint8Array {
  const bytes = Buffer.alloc(answerBytes, answer);
  bytes.writeDoubleBE(version, 1);
  return bytes;
}
