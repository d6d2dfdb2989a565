// Asks the other members what `inspect()` tells at them, and answers those that ask. A look is bounded in time, and in bytes for the whole
// cluster. It belongs to one life of the node.

import type { Member, NodeId, Runtime, Timer, Unsubscribe } from '@actor/core';
import { type Channel, firstRequestId, type PeerFeatures, type PeerIdentity } from '@actor/core/plugin';
import type { Inspection, MissingNode } from '../inspection.ts';
import {
  type Answer,
  decodeMessage,
  encodeAnswer,
  encodeQuestion,
  type Question,
} from './inspector-message.ts';

export interface InspectorOptions {
  readonly nodeId: NodeId;
  readonly channel: Channel;
  readonly features: PeerFeatures;
  readonly runtime: Runtime;
  readonly members: () => readonly Member[];
  readonly inspect: () => Inspection;
  /** Called with each inspection that another node sends. */
  readonly received?: ((node: Inspection) => void) | undefined;
}

/** What the other members have told. */
export interface Look {
  readonly nodes: readonly Inspection[];
  readonly missing: readonly MissingNode[];
}

/** Nodes that understand the question. */
export const inspections = 'inspections';
const lookMs = 2_000;
/** Whoever could not be asked is tried again. */
const againMs = 100;
const askedMax = 1_000;
/** Of one look. The more members there are, the less each of them may say. */
const lookMaxBytes = 4 * 1024 * 1024;
const partMinBytes = 4 * 1024;
const partMaxBytes = 256 * 1024;
/** Many nodes may ask at the same time: within that time all get the same answer. */
const freshMs = 500;

/** A look that is under way. */
class OpenLook {
  readonly number: number;
  readonly nodes: Inspection[] = [];
  readonly ended: Promise<void>;
  readonly unasked: Set<NodeId>;
  readonly #waiting: Set<NodeId>;
  readonly #refusals: MissingNode[];
  #end: () => void = () => {};

  constructor(number: number, others: readonly NodeId[]) {
    this.number = number;
    this.unasked = new Set(others.slice(0, askedMax));
    this.#waiting = new Set(this.unasked);
    this.#refusals = others
      .slice(askedMax)
      .map((nodeId) => ({ nodeId, kind: 'untold', why: `only ${askedMax} nodes are asked` }));
    this.ended = new Promise((resolve) => (this.#end = resolve));
    this.#review();
  }

  get missing(): readonly MissingNode[] {
    const silent = Array.from(this.#waiting, (nodeId) => ({
      nodeId,
      kind: 'silent' as const,
      why: this.unasked.has(nodeId) ? 'there is no way to it' : `no answer within ${lookMs / 1_000} seconds`,
    }));
    return [...silent, ...this.#refusals];
  }

  add(node: Inspection): void {
    if (this.#waiting.delete(node.nodeId)) this.nodes.push(node);
    this.#review();
  }

  refuse(nodeId: NodeId, why: string): void {
    this.#refusals.push({ nodeId, kind: 'untold', why });
    this.unasked.delete(nodeId);
    this.#waiting.delete(nodeId);
    this.#review();
  }

  end(): void {
    this.#end();
  }

  #review(): void {
    if (this.#waiting.size === 0) this.#end();
  }
}

export class Inspector {
  readonly #options: InspectorOptions;
  readonly #unsubscribe: Unsubscribe;
  #number: number;
  #open: OpenLook | undefined;
  #own: { readonly atMs: number; readonly inspection: Inspection } | undefined;
  #isOver = false;

  constructor(options: InspectorOptions) {
    this.#options = options;
    this.#number = firstRequestId(options.runtime);
    options.features.offer(inspections);
    this.#unsubscribe = options.channel.receive((from, bytes) => this.#receive(from, bytes));
  }

  /** Never rejects. The look before must have ended. */
  async look(): Promise<Look> {
    const { members, nodeId: self, runtime } = this.#options;
    if (this.#isOver) return { nodes: [], missing: [] };
    const others = members().flatMap(({ nodeId }) => (nodeId === self ? [] : [nodeId]));
    const look = new OpenLook((this.#number += 1), others);
    const question = encodeQuestion({
      ask: look.number,
      maxBytes: Math.floor(lookMaxBytes / Math.max(1, others.length)),
    });
    const late = runtime.after(lookMs, () => look.end());
    let again: Timer | undefined;
    const ask = (): void => {
      for (const nodeId of look.unasked) this.#ask(look, nodeId, question);
      // A member that has just come may not have said yet what it knows.
      if (look.unasked.size > 0) again = runtime.after(againMs, ask);
    };
    this.#open = look;
    ask();
    await look.ended;
    late.cancel();
    again?.cancel();
    this.#open = undefined;
    // Who has left meanwhile owes no answer.
    const present = new Set(members().map(({ nodeId }) => nodeId));
    return { nodes: look.nodes, missing: look.missing.filter(({ nodeId }) => present.has(nodeId)) };
  }

  /** Requests the inspection of one node, for `received`. It may get lost. Returns false if the node can't answer. */
  request(nodeId: NodeId): boolean {
    const { features, channel } = this.#options;
    if (this.#isOver || !features.isKnownBy(nodeId, inspections)) return false;
    // No look has the number 0.
    channel.send(nodeId, encodeQuestion({ ask: 0, maxBytes: partMaxBytes }));
    return true;
  }

  /** Ends the look that is open with what is known by then. */
  stop(): void {
    this.#isOver = true;
    this.#unsubscribe();
    this.#open?.end();
  }

  #ask(look: OpenLook, nodeId: NodeId, question: Uint8Array): void {
    const { features, channel } = this.#options;
    if (!features.isIntroduced(nodeId)) return;
    if (!features.isKnownBy(nodeId, inspections))
      look.refuse(nodeId, 'its version of @actor/cluster is too old to tell');
    else if (channel.send(nodeId, question)) look.unasked.delete(nodeId);
  }

  #receive(from: PeerIdentity, bytes: Uint8Array): void {
    const message = decodeMessage(bytes);
    if (message === undefined) return;
    if ('ask' in message) this.#answer(from, message);
    else this.#hear(from, message);
  }

  #answer({ nodeId }: PeerIdentity, { ask, maxBytes }: Question): void {
    const { channel, runtime, inspect } = this.#options;
    const nowMs = runtime.monotonicMs();
    if (this.#own === undefined || nowMs - this.#own.atMs >= freshMs)
      this.#own = { atMs: nowMs, inspection: inspect() };
    const mayBytes = Math.min(Math.max(maxBytes, partMinBytes), partMaxBytes, channel.frameMaxBytes);
    const answer = encodeAnswer({ answers: ask, node: this.#own.inspection }, mayBytes);
    // What is lost is missing there, until the next look.
    if (answer !== undefined) channel.send(nodeId, answer);
  }

  #hear({ nodeId }: PeerIdentity, { answers, node }: Answer): void {
    if (node.nodeId !== nodeId) return;
    this.#options.received?.(node);
    if (this.#open?.number === answers) this.#open.add(node);
  }
}
