// A blueprint holds what all actors of one definition share within a system: the handlers and the resolved
// options.

import type { Actor } from '../contract/actor.ts';
import { actorOptions } from '../contract/define-actor.ts';
import type { MailboxOptions } from '../contract/mailbox.ts';
import type { Protocol } from '../contract/protocol.ts';
import type { Supervision } from '../contract/supervision.ts';
import type { ProtocolCounts } from '../kernel/counts.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { Behaviour, type HandlerInterceptors, type Definition } from './behaviour.ts';
import { viewRequestsOf, type ViewRequestType } from './view-function.ts';

type BlueprintKernel = Pick<Kernel, 'interceptors' | 'protocols' | 'counts'>;

/** Caches the blueprints of one system. */
export class BlueprintCache {
  readonly #kernel: BlueprintKernel;
  readonly #blueprints = new WeakMap<Actor, Blueprint>();
  // The most recent lookup is cached, because applications often spawn thousands of actors of one definition.
  #lastActor: Actor | undefined;
  #lastBlueprint: Blueprint | undefined;

  constructor(kernel: BlueprintKernel) {
    this.#kernel = kernel;
  }

  of(actor: Actor): Blueprint {
    if (actor === this.#lastActor && this.#lastBlueprint !== undefined) return this.#lastBlueprint;
    let blueprint = this.#blueprints.get(actor);
    if (blueprint === undefined) {
      blueprint = new Blueprint(actor, this.#kernel, this);
      this.#blueprints.set(actor, blueprint);
      this.#kernel.protocols.set(actor.protocol.name, actor.protocol);
    }
    this.#lastActor = actor;
    this.#lastBlueprint = blueprint;
    return blueprint;
  }
}

export class Blueprint {
  /** The blueprint cache of the system, which is used to spawn children. */
  declare readonly cache: BlueprintCache;
  declare readonly definition: Definition;
  declare readonly protocol: Protocol;
  readonly #actor: Actor;
  declare readonly initialBehaviour: Behaviour;
  declare readonly mailbox: MailboxOptions;
  declare readonly supervise: Supervision;
  declare readonly stashMax: number;
  declare readonly streamsMax: number;
  declare readonly subjectStreamsMax: number;
  /** The requests that read the actor's views, by name. It is undefined if the actor has no views. */
  declare readonly viewRequests: ReadonlyMap<string, ViewRequestType> | undefined;
  declare readonly viewStreamsMax: number;
  declare readonly timersMax: number;
  declare readonly stopTimeoutMs: number;
  /**
   * The interceptors around each handler, outermost first. The field is undefined instead of empty if there
   * are none, because that is faster to check for each message.
   */
  declare readonly interceptors: HandlerInterceptors | undefined;
  /** The counters shared by all actors with this protocol. */
  declare readonly counts: ProtocolCounts;
  /** How long a handler waits for a reply, without other activity, before the deadlock detector counts it as blocked. */
  declare readonly blockedAfterMs: number;

  constructor(actor: Actor, { interceptors: systemWide, counts }: BlueprintKernel, cache: BlueprintCache) {
    this.cache = cache;
    this.counts = counts.getOrCreate(actor.protocol.name);
    const { definition } = actor;
    const handlerInterceptors = [...systemWide, ...(definition.interceptors ?? [])].filter(
      (one) => one.handle,
    );
    this.#actor = actor;
    this.protocol = actor.protocol;
    this.blockedAfterMs = chooseBlockedAfterMs(definition.detectDeadlocks, 'isDurable' in actor);
    this.definition = definition as unknown as Definition;
    this.initialBehaviour = new Behaviour(actor, definition.on, this.counts, handlerInterceptors);
    const { rows } = actorOptions;
    this.mailbox = definition.mailbox ?? rows.mailbox.default;
    const { capacity, overflow } = this.mailbox;
    if (overflow === 'reject' && capacity !== Infinity) this.counts.mailboxMax = capacity;
    this.supervise = definition.supervise ?? rows.supervise.default;
    this.stashMax = definition.stashMax ?? rows.stashMax.default;
    this.streamsMax = definition.streamsMax ?? rows.streamsMax.default;
    this.subjectStreamsMax = definition.subjectStreamsMax ?? Math.ceil(this.streamsMax / 2);
    this.viewRequests = viewRequestsOf(actor.protocol, this.definition.views);
    this.viewStreamsMax = definition.viewStreamsMax ?? rows.viewStreamsMax.default;
    if (this.viewRequests !== undefined) this.counts.hasViews = true;
    this.timersMax = definition.timersMax ?? rows.timersMax.default;
    this.stopTimeoutMs = definition.stopTimeoutMs ?? rows.stopTimeoutMs.default;
    this.interceptors = handlerInterceptors.length === 0 ? undefined : handlerInterceptors;
  }

  /** Returns the initial handlers with the given ones replaced. */
  behaviour(replaced: Readonly<Record<string, unknown>>): Behaviour {
    return new Behaviour(
      this.#actor,
      { ...this.#actor.definition.on, ...replaced },
      this.counts,
      this.interceptors,
    );
  }
}

/**
 * A handler that doesn't await its ask looks blocked too. So unless a definition has opted in, the detector gives its
 * handlers most of the default ask timeout to finish.
 */
function chooseBlockedAfterMs(detectDeadlocks: boolean | undefined, isDurable: boolean): number {
  if (detectDeadlocks === false) return Infinity;
  return detectDeadlocks === true || isDurable ? 1_000 : 4_000;
}
