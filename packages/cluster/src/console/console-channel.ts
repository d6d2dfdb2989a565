// Questions of the console on their way to another node, and their answers, as JSON. A question is sent once. It belongs to one life of the node.

import { Buffer } from 'node:buffer';
import {
  ActorError,
  isActorError,
  isActorErrorCode,
  type NodeId,
  type Runtime,
  type Unsubscribe,
} from '@actor/core';
import { type Channel, firstRequestId, messageOf, type PeerFeatures } from '@actor/core/plugin';
import { stopped } from '../failure.ts';
import { isPlain } from './shown.ts';

export interface ConsoleChannelOptions {
  readonly channel: Channel;
  readonly features: PeerFeatures;
  readonly runtime: Runtime;
  /** By this node alone. It bounds how many are answered at once. */
  readonly answer: (name: string, question: object) => Promise<unknown>;
}

/** Nodes that understand the questions. */
const feature = 'console';
const openMax = 2_000;

export class ConsoleChannel {
  readonly #options: ConsoleChannelOptions;
  readonly #unsubscribe: Unsubscribe;
  readonly #open = new Map<unknown, { readonly nodeId: NodeId; readonly end: (answer: unknown) => void }>();
  #number: number;

  constructor(options: ConsoleChannelOptions) {
    this.#options = options;
    this.#number = firstRequestId(options.runtime);
    options.features.offer(feature);
    this.#unsubscribe = options.channel.receive(({ nodeId }, bytes) => this.#receive(nodeId, bytes));
  }

  /** @throws {@link ActorError} ACTOR_NO_ROUTE, ACTOR_PROTOCOL_MISMATCH, ACTOR_ASK_TIMEOUT; what the other node has thrown. */
  async ask(nodeId: NodeId, name: string, question: object, timeoutMs: number): Promise<unknown> {
    const { channel, features, runtime } = this.#options;
    const number = (this.#number += 1);
    const isKnown = features.isKnownBy(nodeId, feature);
    if (!isKnown && features.isIntroduced(nodeId))
      throw new ActorError(
        'ACTOR_PROTOCOL_MISMATCH',
        `${nodeId} runs a release of @actor/cluster without the console.`,
        { outcome: 'none' },
      );
    if (
      !isKnown ||
      this.#open.size >= openMax ||
      !channel.send(nodeId, encode({ ask: number, name, question }))
    )
      throw new ActorError('ACTOR_NO_ROUTE', `${nodeId} can't be reached.`, { outcome: 'none' });
    return new Promise((resolve, reject) => {
      const late = runtime.after(timeoutMs, () => {
        const why = `${nodeId} has not answered for ${timeoutMs / 1_000} seconds.`;
        end(new ActorError('ACTOR_ASK_TIMEOUT', why, { outcome: 'unknown' }));
      });
      const end = (answer: unknown): void => {
        late.cancel();
        this.#open.delete(number);
        if (isActorError(answer)) reject(answer);
        else resolve(answer);
      };
      this.#open.set(number, { nodeId, end });
    });
  }

  stop(): void {
    this.#unsubscribe();
    const { code, message } = stopped();
    for (const { end } of [...this.#open.values()])
      end(new ActorError(code, message, { outcome: 'unknown' }));
  }

  #receive(from: NodeId, bytes: Uint8Array): void {
    const { ask, name, question, answers, answer, fault } = decode(bytes);
    if (typeof ask === 'number' && typeof name === 'string' && isPlain(question))
      return void this.#answer(from, ask, name, question);
    const open = this.#open.get(answers);
    if (open?.nodeId === from) open.end(isPlain(fault) ? errorOf(fault) : answer);
  }

  async #answer(to: NodeId, answers: number, name: string, question: object): Promise<void> {
    const { channel, answer } = this.#options;
    let bytes: Uint8Array;
    try {
      bytes = encode({ answers, answer: await answer(name, question) });
      const why = `The answer has ${bytes.length} bytes, which is more than a frame of the transport.`;
      if (bytes.length > channel.frameMaxBytes)
        throw new ActorError('ACTOR_FRAME_TOO_LARGE', why, { outcome: 'unknown' });
    } catch (error) {
      const { code, outcome } = isActorError(error) ? error : { code: 'ACTOR_REMOTE', outcome: 'unknown' };
      bytes = encode({ answers, fault: { code, outcome, message: messageOf(error).slice(0, 500) } });
    }
    // Whoever has asked hears of a lost answer when its time is over.
    if (bytes.length <= channel.frameMaxBytes) channel.send(to, bytes);
  }
}

const encode = (message: object): Uint8Array => Buffer.from(JSON.stringify(message));

/** Empty for what makes no sense. */
function decode(bytes: Uint8Array): Readonly<Record<string, unknown>> {
  try {
    const message: unknown = JSON.parse(new TextDecoder().decode(bytes));
    return isPlain(message) ? message : {};
  } catch {
    return {};
  }
}

const errorOf = ({ code, message, outcome }: Readonly<Record<string, unknown>>): ActorError =>
  new ActorError(isActorErrorCode(code) ? code : 'ACTOR_REMOTE', typeof message === 'string' ? message : '', {
    outcome: outcome === 'none' ? 'none' : 'unknown',
  });
