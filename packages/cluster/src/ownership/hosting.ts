// What a member tells in its metadata of the entities that it takes in, `cart/256 order/64`: the kinds and how many shards each has. A
// program that has changed its states adds up to which version it reads them, `cart/256/2`. A node that has met newer states than it reads
// adds that version, and the shards that have them: `cart/256/1/2/4001`. The first release reads the first two parts.

import type { Metadata } from '@actor/core';
import { impliedBy, impliedMarker, isImplied } from '../implied-kinds.ts';

export interface Hosting {
  readonly shards: number;
  /** Up to which version its program reads the states. */
  readonly stateVersion: number;
  /** Which version it takes for the outgrown shards. */
  readonly neededVersion: number;
  /** A bit for each class of them. Shards whose numbers are the same modulo 256 are of one class, so that this is short. */
  readonly outgrown: bigint;
}

const classes = 256;
const key = 'entities';

const bitOf = (shard: number): bigint => 1n << BigInt(shard % classes);

/** The shard has a state that only a program with that version can read. The same object when that is known. */
export function outgrow<H extends Hosting>(hosting: H, shard: number, version: number): H {
  const outgrown = hosting.outgrown | bitOf(shard);
  const neededVersion = Math.max(hosting.neededVersion, version);
  const isKnown = outgrown === hosting.outgrown && neededVersion === hosting.neededVersion;
  return isKnown ? hosting : { ...hosting, outgrown, neededVersion };
}

/** Which version it takes for the shard, as far as any of the members knows. */
export function neededFor(shard: number, hostings: readonly Hosting[]): number {
  const needed = hostings.map(({ outgrown, neededVersion }) =>
    (outgrown & bitOf(shard)) === 0n ? 1 : neededVersion,
  );
  return Math.max(1, ...needed);
}

const hasMarker = (text: string): boolean => ` ${text} `.includes(` ${impliedMarker} `);

/** @param before - what was written of other kinds */
export function writeHostings(
  hostings: readonly (readonly [string, Hosting])[],
  before: Metadata = {},
): Metadata {
  const kinds = hostings.map(([name, { shards, stateVersion, neededVersion, outgrown }]) => {
    if (stateVersion === 1 && outgrown === 0n && isImplied(name, shards)) return impliedMarker;
    const version = stateVersion > 1 || outgrown > 0n ? `/${stateVersion}` : '';
    const needed = outgrown > 0n ? `/${neededVersion}/${outgrown.toString(16)}` : '';
    return `${name}/${shards}${version}${needed}`;
  });
  const text = before[key];
  const isMarked = typeof text === 'string' && hasMarker(text);
  const added = [...new Set(kinds)].filter((word) => word !== impliedMarker || !isMarked);
  const words = text === undefined ? added : [text, ...added];
  return words.length === 0 ? {} : { [key]: words.join(' ') };
}

/** The hostings of one member, as its metadata changes. Of a text that has only grown, the new end alone is read. */
export class ToldHostings {
  readonly #changed: (kind: string) => void;
  #text = '';
  #kinds = new Map<string, Hosting>();

  /** @param changed - called while metadata is read, with each kind of which it says something new */
  constructor(changed: (kind: string) => void) {
    this.#changed = changed;
  }

  read({ [key]: told }: Metadata): ReadonlyMap<string, Hosting> {
    const [before, text] = [this.#text, typeof told === 'string' ? told : ''];
    this.#text = text;
    if (text === before) return this.#kinds;
    const known = this.#kinds;
    const isMarked = hasMarker(text);
    // A new marker also applies to the words before it.
    const hasGrown = text.startsWith(`${before} `) && isMarked === hasMarker(before);
    if (!hasGrown) this.#kinds = new Map();
    const words = text === '' ? [] : text.slice(hasGrown ? before.length + 1 : 0).split(' ');
    const listed = words.filter((word) => word !== impliedMarker).map(readHosting);
    const implied = isMarked ? listed.map(([name]) => impliedHosting(name)) : [];
    // A type that is listed overrides an implied one.
    for (const [name, hosting] of [...implied.filter(([name]) => !this.#kinds.has(name)), ...listed]) {
      if (!isSameHosting(hosting, known.get(name))) this.#changed(name);
      this.#kinds.set(name, hosting);
    }
    if (!hasGrown) for (const name of known.keys()) if (!this.#kinds.has(name)) this.#changed(name);
    return this.#kinds;
  }
}

function isSameHosting(one: Hosting, other: Hosting | undefined): boolean {
  return (
    one.shards === other?.shards &&
    one.stateVersion === other.stateVersion &&
    one.neededVersion === other.neededVersion &&
    one.outgrown === other.outgrown
  );
}

function impliedHosting(listed: string): readonly [name: string, hosting: Hosting] {
  const { name, shards } = impliedBy(listed);
  return [name, { shards, stateVersion: 1, neededVersion: 1, outgrown: 0n }];
}

function readHosting(word: string): readonly [name: string, hosting: Hosting] {
  const [name = '', shards, stateVersion = 1, neededVersion = 1, outgrown = ''] = word.split('/');
  const numbers = {
    shards: Number(shards),
    stateVersion: Number(stateVersion),
    neededVersion: Number(neededVersion),
  };
  return [name, { ...numbers, outgrown: /^[0-9a-f]{1,64}$/.test(outgrown) ? BigInt(`0x${outgrown}`) : 0n }];
}
