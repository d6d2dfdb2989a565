// Questions between the drivers of two nodes, each with one answer or error. A frame is [what 1][number 4][method 1] and then
// the question, the answer, or an error as JSON.
import { ActorError, actorErrorCodes, isActorError, type NodeId, type Runtime } from '@actor/core';
import { type Channel, firstRequestId, messageOf, ownedBytes, type PeerIdentity } from '@actor/core/plugin';
import type { Expectation, Expectations, Patience } from './expectations.ts';
import { stopped } from './leaders.ts';

/** In the order of their numbers on the wire. */
const methods = ['propose', 'join', 'snapshot', 'leave'] as const;
export type Method = (typeof methods)[number];
export type Handler = (question: Uint8Array, from: PeerIdentity) => Promise<Uint8Array>;

interface Call {
  readonly to: NodeId;
  readonly answered: Expectation<Uint8Array>;
}

const [question, answer, refusal] = [0, 1, 2];
const headBytes = 6;
/** Questions under way, in each direction. */
const callsMax = 65_536;

export class Calls {
  readonly #channel: Channel;
  readonly #expectations: Expectations;
  readonly #handlers = new Map<Method, Handler>();
  readonly #pending = new Map<number, Call>();
  readonly #ends: readonly (() => void)[];
  /** The life of each node that is linked now. */
  readonly #links = new Map<NodeId, number>();
  #lastNumber: number;
  #serving = 0;

  constructor(channel: Channel, expectations: Expectations, runtime: Runtime) {
    this.#lastNumber = firstRequestId(runtime);
    this.#channel = channel;
    this.#expectations = expectations;
    this.#ends = [
      channel.receive((from, bytes) => this.#receive(from, bytes)),
      channel.onLink((peer, isUp) => this.#link(peer, isUp)),
    ];
  }

  /** Nodes that are linked now. */
  get linked(): readonly NodeId[] {
    return [...this.#links.keys()];
  }

  isLinked(nodeId: NodeId): boolean {
    return this.#links.has(nodeId);
  }

  serve(method: Method, handler: Handler): void {
    this.#handlers.set(method, handler);
  }

  /**
   * @throws {@link ActorError} what the other side threw; ACTOR_NO_ROUTE when it can't be asked; ACTOR_LINK_LOST and
   * ACTOR_ASK_TIMEOUT when it may have been; the signal's reason.
   */
  async call(to: NodeId, method: Method, bytes: Uint8Array, patience: Patience): Promise<Uint8Array> {
    const number = (this.#lastNumber = (this.#lastNumber + 1) >>> 0);
    const details = { nodeId: to };
    const late = (): ActorError =>
      new ActorError('ACTOR_ASK_TIMEOUT', `Node ${to} did not answer in time.`, { details });
    const settled = (): void => void this.#pending.delete(number);
    const answered = this.#expectations.open<Uint8Array>({ late, settled, ...patience });
    this.#pending.set(number, { to, answered });
    try {
      if (this.#pending.size > callsMax || !this.#send(to, question, number, method, bytes))
        throw new ActorError('ACTOR_NO_ROUTE', `Node ${to} can't be asked just now.`, { details });
    } catch (error) {
      answered.reject(error);
    }
    return answered.promise;
  }

  close(): void {
    for (const end of this.#ends) end();
    for (const { answered } of [...this.#pending.values()]) answered.reject(stopped('unknown'));
  }

  #link({ nodeId, incarnation }: PeerIdentity, isUp: boolean): void {
    if (isUp) this.#links.set(nodeId, incarnation);
    // The link of an earlier life may go down after that of the next one is up.
    if (isUp || this.#links.get(nodeId) !== incarnation) return;
    this.#links.delete(nodeId);
    const why = new ActorError('ACTOR_LINK_LOST', `The link to node ${nodeId} was lost.`, {
      details: { nodeId },
    });
    for (const { to, answered } of [...this.#pending.values()]) if (to === nodeId) answered.reject(why);
  }

  #receive(from: PeerIdentity, bytes: Uint8Array): void {
    const method = methods[bytes[5] ?? -1];
    if (bytes.length < headBytes || method === undefined) return;
    const number = new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
    const view = bytes.subarray(headBytes);
    // The receiver may keep the body.
    const body = this.#channel.ownFrames ? ownedBytes(view) : new Uint8Array(view);
    if (bytes[0] === question) {
      void this.#serve(from, number, method, body);
      return;
    }
    const call = this.#pending.get(number);
    if (call?.to !== from.nodeId) return;
    if (bytes[0] === answer) call.answered.resolve(body);
    else if (bytes[0] === refusal) call.answered.reject(decodeError(body, from.nodeId));
  }

  async #serve(from: PeerIdentity, number: number, method: Method, body: Uint8Array): Promise<void> {
    const handler = this.#handlers.get(method);
    if (handler === undefined) return;
    this.#serving += 1;
    let said: Uint8Array;
    let what = answer;
    try {
      if (this.#serving > callsMax)
        throw new ActorError('ACTOR_PROPOSAL_DROPPED', 'Too many questions wait at this node.');
      said = await handler(body, from);
    } catch (error) {
      what = refusal;
      said = encodeError(error);
    }
    this.#serving -= 1;
    try {
      this.#send(from.nodeId, what, number, method, said);
    } catch (error) {
      // It was done, and the answer is too large to be told.
      const why = isActorError(error) ? error.message : 'The answer can not be sent.';
      this.#send(from.nodeId, refusal, number, method, encodeError(new ActorError('ACTOR_REMOTE', why)));
    }
  }

  #send(to: NodeId, what: number, number: number, method: Method, body: Uint8Array): boolean {
    const room = this.#channel.headBytes;
    const frame = Buffer.allocUnsafe(room + headBytes);
    frame[room] = what;
    frame.writeUInt32BE(number, room + 1);
    frame[room + 5] = methods.indexOf(method);
    return this.#channel.sendInPlace(to, frame, body);
  }
}

export function encodeError(error: unknown): Uint8Array {
  const known = isActorError(error) ? error : new ActorError('ACTOR_REMOTE', messageOf(error));
  const { outcome, details, message } = known;
  // The end of this node is not that of the one that asks.
  const code = known.code === 'ACTOR_NODE_STOPPED' ? 'ACTOR_LEADERSHIP_LOST' : known.code;
  return new TextEncoder().encode(JSON.stringify({ code, outcome, details, message }));
}

/** Nothing that it says is believed beyond its form. */
export function decodeError(bytes: Uint8Array, nodeId: NodeId): ActorError {
  try {
    const { code, outcome, details, message } = JSON.parse(new TextDecoder().decode(bytes)) as ActorError;
    // A newer node may have more codes; and not every property of a table is a row of it.
    if (!actorErrorCodes.includes(code)) throw new TypeError(`there is no code ${String(code)}`);
    const isNone = outcome === 'none';
    return new ActorError(code, String(message), {
      outcome: isNone ? 'none' : 'unknown',
      details: { ...details, nodeId },
    });
  } catch (cause) {
    return new ActorError('ACTOR_REMOTE', `Node ${nodeId} refused in words that make no sense.`, { cause });
  }
}
