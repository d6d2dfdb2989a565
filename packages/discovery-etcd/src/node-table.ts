// An in-memory copy of the nodes under the prefix at one etcd revision. A listing fills it, and watch events
// update it. It does no I/O.

import type { NodeInfo } from '@actor/core';
import type { EtcdEntry, EtcdEvent, EtcdListing } from './endpoint.ts';
import { nodeKey } from './node-key.ts';
import { decodeNode } from './node-value.ts';

/** The most nodes that are read. Further nodes are ignored, with a warning. */
export const nodesMax = 10_000;
/** The largest entry of a node. A larger one is ignored, and registering it fails. */
export const valueMaxBytes = 16_384;

export interface NodeTableOptions {
  readonly prefix: string;
  readonly nodesMax: number;
  readonly valueMaxBytes: number;
  /** Called for each entry that is ignored. */
  readonly ignored: (key: string, why: string) => void;
}

export class NodeTable {
  readonly #options: NodeTableOptions;
  #nodes = new Map<string, { readonly value: string; readonly node: NodeInfo }>();
  #revision: number | undefined;
  #keyCount = 0;

  constructor(options: NodeTableOptions) {
    this.#options = options;
  }

  /** The revision that the table reflects, or undefined before the first listing. */
  get revision(): number | undefined {
    return this.#revision;
  }

  /** The number of keys at that revision, including keys that are not valid nodes. */
  get keyCount(): number {
    return this.#keyCount;
  }

  nodes(): readonly NodeInfo[] {
    return [...this.#nodes.values()].map(({ node }) => node);
  }

  /** Replaces the contents with a listing. Returns true if the nodes changed or this is the first listing. */
  reset({ revision, count, entries }: EtcdListing): boolean {
    const before = this.#nodes;
    const isFirst = this.#revision === undefined;
    this.#nodes = new Map();
    this.#revision = revision;
    this.#keyCount = count;
    for (const entry of entries) this.#put(entry);
    if (count > entries.length) this.#options.ignored(this.#options.prefix, 'there are too many nodes');
    const isSame =
      before.size === this.#nodes.size &&
      [...this.#nodes].every(([key, { value }]) => before.get(key)?.value === value);
    return isFirst || !isSame;
  }

  /** Applies watch events. Returns true if a node was added, removed or changed. */
  apply(events: readonly EtcdEvent[]): boolean {
    let hasChanged = false;
    for (const event of events) {
      // A resumed watch may repeat events that the listing already included.
      if (event.revision <= (this.#revision ?? 0)) continue;
      if (event.kind === 'delete') {
        this.#keyCount -= 1;
        hasChanged = this.#nodes.delete(event.key) || hasChanged;
      } else {
        if (event.isNew) this.#keyCount += 1;
        hasChanged = this.#put(event) || hasChanged;
      }
    }
    const last = events.at(-1);
    if (last !== undefined) this.#revision = Math.max(this.#revision ?? 0, last.revision);
    return hasChanged;
  }

  #put(entry: EtcdEntry): boolean {
    const { key, value } = entry;
    const known = this.#nodes.get(key);
    if (known?.value === value) return false;
    const node = this.#parseEntry(entry, known !== undefined);
    if (typeof node === 'string') {
      this.#options.ignored(key, node);
      // An invalid value replaces the previous one, so the key no longer describes a node.
      return this.#nodes.delete(key);
    }
    this.#nodes.set(key, { value, node });
    return true;
  }

  #parseEntry({ key, value }: EtcdEntry, isKnown: boolean): NodeInfo | string {
    const { prefix, nodesMax, valueMaxBytes } = this.#options;
    if (!isKnown && this.#nodes.size >= nodesMax) return 'there are too many nodes';
    if (Buffer.byteLength(value) > valueMaxBytes) return "the entry's value is too large";
    const node = decodeNode(value);
    if (typeof node === 'string') return node;
    return nodeKey(prefix, node.nodeId ?? '') === key ? node : "the entry's key does not match its nodeId";
  }
}
