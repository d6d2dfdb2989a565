// One run of a handler as the chain of asks and the async context know it: who speaks, and from which run.

import type { Headers } from '../contract/envelope.ts';
import type { ActorRef } from '../contract/ref.ts';
import type { OpenAsks } from './open-asks.ts';
import { causesMax, type Cause } from '../contract/reply.ts';
import type { Tenure } from './ownership.ts';
import type { Timer } from '../runtime/runtime.ts';
import type { Works } from './works.ts';
import { keepShape } from '../shapes.ts';

/** Whose code runs: the sender of what is sent now, and the chain that an ask made now belongs to. */
export interface Speaker {
  readonly self: ActorRef;
  /** By what it may speak; undefined for whoever always may. */
  readonly ownership: Tenure | undefined;
  /** Those of the message that it handles: what it sends has them too. */
  readonly headers: Headers | undefined;
  /** Where its asks count, while they are under way; undefined where nobody asks. */
  readonly works?: Works | undefined;
  cause(): Run;
}

export class Run implements Speaker, Cause {
  declare readonly self: ActorRef;
  declare readonly run: number;
  declare readonly parent: Cause | undefined;
  declare readonly ownership: Tenure | undefined;
  declare readonly headers: Headers | undefined;
  declare readonly works: Works | undefined;
  /** The asks of a run that may be looked through for one that can't end; undefined for the others. */
  declare readonly asks: OpenAsks | undefined;
  /** Aborts with the run. */
  aborter: AbortController | undefined = undefined;
  /** Cuts it off. */
  limit: Timer | undefined = undefined;
  /** How many links the chain has, at most. */
  declare private readonly length: number;

  constructor(actor: Omit<Speaker, 'cause'>, run: number, parent: Cause | undefined, asks?: OpenAsks) {
    this.self = actor.self;
    this.ownership = actor.ownership;
    this.headers = actor.headers;
    this.works = actor.works;
    this.asks = asks;
    this.run = run;
    const before = parent instanceof Run ? parent.length : parent === undefined ? 0 : causesMax;
    // Asks that nobody waits for may follow each other for ever, and nobody looks at their older links.
    const isLong = before >= 2 * causesMax - 1;
    this.parent = isLong ? newest(parent) : parent;
    this.length = isLong ? causesMax : before + 1;
  }

  get address(): string {
    return this.self.address;
  }

  cause(): this {
    return this;
  }
}

keepShape(Run, {});

/** The links of a chain that count for the next one. */
function newest(cause: Cause | undefined): Cause | undefined {
  const links: Cause[] = [];
  for (let link = cause; link !== undefined && links.length < causesMax - 1; link = link.parent) {
    links.push(link);
  }
  return links.reduceRight<Cause | undefined>(
    (parent, { address, run }) => ({ address, run, parent }),
    undefined,
  );
}

/** The addresses around the circle that an ask from `cause` to `address` would close, or undefined if it closes none. */
export function cycle(cause: Cause, address: string, run: number): readonly string[] | undefined {
  const path: string[] = [];
  let link: Cause | undefined = cause;
  for (let depth = 0; link !== undefined && depth < causesMax; depth += 1, link = link.parent) {
    path.push(link.address);
    if (link.run === run && link.address === address) return [...path.reverse(), address];
  }
  return undefined;
}
