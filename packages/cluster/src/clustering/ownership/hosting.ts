// Encodes the entity types that a member hosts as a string in its metadata. The string has one entry for each
// type:
//
// - `cart/256` is the type's name and its number of shards.
// - `cart/256/2` adds the highest state version that the application can read, if it has migrations. The version
//   is 0 while the node can't read the type's store.
// - `cart/256/1/2/4001` is written by a node that has found states which are too new for it. It adds the
//   state version that they need, and a bitmask of the affected shards.

import type { Metadata } from '@actor/core';
import { helperTypeOfWorkflow, impliedTypesMarker, isImpliedType } from '../../primitives/implied-types.ts';

export interface HostedEntityType {
  readonly shards: number;
  /** The highest state version that the member's application can read. */
  readonly stateVersion: number;
  /**
   * The state version that an application needs in order to read the states that are too new for this member.
   * `outgrown` lists their shards.
   */
  readonly neededVersion: number;
  /**
   * A bitmask of the shards whose states are too new for this member. To keep it short, shard numbers are
   * taken modulo 256.
   */
  readonly outgrown: bigint;
}

const shardBitmaskBits = 256;
const metadataKey = 'entities';

const shardBit = (shard: number): bigint => 1n << BigInt(shard % shardBitmaskBits);

/**
 * Records that a shard holds states which only the given state version can read. Returns an updated copy of
 * `hosting`, this member's metadata entry for the entity type, or `hosting` itself if it already says so.
 */
export function withRequiredStateVersion<H extends HostedEntityType>(
  hosting: H,
  shard: number,
  version: number,
): H {
  const outgrown = hosting.outgrown | shardBit(shard);
  const neededVersion = Math.max(hosting.neededVersion, version);
  const isKnown = outgrown === hosting.outgrown && neededVersion === hosting.neededVersion;
  return isKnown ? hosting : { ...hosting, outgrown, neededVersion };
}

/** Returns the highest state version that any member has reported the shard to require. */
export function requiredStateVersion(shard: number, hostings: readonly HostedEntityType[]): number {
  const needed = hostings.map(({ outgrown, neededVersion }) =>
    (outgrown & shardBit(shard)) === 0n ? 1 : neededVersion,
  );
  return Math.max(1, ...needed);
}

const hasImpliedMarker = (text: string): boolean => ` ${text} `.includes(` ${impliedTypesMarker} `);

/**
 * Encodes hosted entity types as member metadata. @param before - Metadata of other entity types to append
 * to.
 */
export function encodeHostedTypes(
  hostings: readonly (readonly [string, HostedEntityType])[],
  before: Metadata = {},
): Metadata {
  const types = hostings.map(([name, { shards, stateVersion, neededVersion, outgrown }]) => {
    if (stateVersion === 1 && outgrown === 0n && isImpliedType(name, shards)) return impliedTypesMarker;
    const version = stateVersion !== 1 || outgrown > 0n ? `/${stateVersion}` : '';
    const needed = outgrown > 0n ? `/${neededVersion}/${outgrown.toString(16)}` : '';
    return `${name}/${shards}${version}${needed}`;
  });
  const text = before[metadataKey];
  const isMarked = typeof text === 'string' && hasImpliedMarker(text);
  const added = [...new Set(types)].filter((word) => word !== impliedTypesMarker || !isMarked);
  const words = text === undefined ? added : [text, ...added];
  return words.length === 0 ? {} : { [metadataKey]: words.join(' ') };
}

/**
 * Parses the entity types in one member's metadata as it changes. If the string was only appended to, only
 * the new part is parsed.
 */
export class HostingParser {
  readonly #onTypeChanged: (type: string) => void;
  #lastParsedMetadata = '';
  #types = new Map<string, HostedEntityType>();

  /** @param changed - Called during `read` for each entity type whose entry was added, changed or removed. */
  constructor(changed: (type: string) => void) {
    this.#onTypeChanged = changed;
  }

  read({ [metadataKey]: value }: Metadata): ReadonlyMap<string, HostedEntityType> {
    const [before, text] = [this.#lastParsedMetadata, typeof value === 'string' ? value : ''];
    this.#lastParsedMetadata = text;
    if (text === before) return this.#types;
    const known = this.#types;
    const isMarked = hasImpliedMarker(text);
    // If entries were only appended to the string, parse just those. The exception is a newly added `+`
    // entry, which says that the member also hosts the helper entity types of all listed workflows. It
    // changes the meaning of the earlier entries, so they are parsed again.
    const hasGrown = text.startsWith(`${before} `) && isMarked === hasImpliedMarker(before);
    if (!hasGrown) this.#types = new Map();
    const words = text === '' ? [] : text.slice(hasGrown ? before.length + 1 : 0).split(' ');
    const listed = words.filter((word) => word !== impliedTypesMarker).map(parseHostedType);
    const implied = isMarked ? listed.map(([name]) => impliedHostedType(name)) : [];
    // Listing a workflow can imply that the member also hosts that workflow's helper entity type. If the
    // metadata lists the helper type explicitly too, the explicit entry wins.
    for (const [name, hosting] of [...implied.filter(([name]) => !this.#types.has(name)), ...listed]) {
      if (!isSameHosting(hosting, known.get(name))) this.#onTypeChanged(name);
      this.#types.set(name, hosting);
    }
    if (!hasGrown) for (const name of known.keys()) if (!this.#types.has(name)) this.#onTypeChanged(name);
    return this.#types;
  }
}

function isSameHosting(one: HostedEntityType, other: HostedEntityType | undefined): boolean {
  return (
    one.shards === other?.shards &&
    one.stateVersion === other.stateVersion &&
    one.neededVersion === other.neededVersion &&
    one.outgrown === other.outgrown
  );
}

function impliedHostedType(listed: string): readonly [name: string, hosting: HostedEntityType] {
  const { name, shards } = helperTypeOfWorkflow(listed);
  return [name, { shards, stateVersion: 1, neededVersion: 1, outgrown: 0n }];
}

function parseHostedType(word: string): readonly [name: string, hosting: HostedEntityType] {
  const [name = '', shards, stateVersion = 1, neededVersion = 1, outgrown = ''] = word.split('/');
  const numbers = {
    shards: Number(shards),
    stateVersion: Number(stateVersion),
    neededVersion: Number(neededVersion),
  };
  return [name, { ...numbers, outgrown: /^[0-9a-f]{1,64}$/.test(outgrown) ? BigInt(`0x${outgrown}`) : 0n }];
}

/** Returns true if the member's metadata lists an entity type. */
export const announcesEntityTypes = (metadata: Metadata): boolean => metadata[metadataKey] !== undefined;
