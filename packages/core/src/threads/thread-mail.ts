// The messages that an actor has handed to its thread, until each is answered. What the thread had not begun when it ended goes back to the
// mailbox.

import type { Envelope } from '../contract/envelope.ts';
import { threadLost } from '../contract/failure.ts';
import type { DeadLetterReason } from '../contract/dead-letter.ts';
import { withParsedHeader } from '../contract/parsed-method.ts';
import type { Protocol } from '../contract/protocol.ts';
import type { ActorRef } from '../contract/ref.ts';
import { type ActorError, type ActorErrorCode, isActorError } from '../errors.ts';
import { outcomeOf } from '../kernel/counts.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { Flight, type Flying } from './flight.ts';
import { type AnswerFrame, type FrameWriter, idOfSlot, slotOfId, type ToThread } from './frames.ts';
import { packError, type RefData, unpack } from './payload.ts';
import { errorOf, messageFrame } from './request-frames.ts';
import type { Progress } from './system-progress.ts';

/** How long a handler may go on when nobody waits for it any more. */
const graceMs = 50;
/** The same for a stream, whose thread may be busy with something else. */
const streamGraceMs = 1_000;

/** Why a thread refuses a message before it begins, as a dead letter has it. */
const reasons: { readonly [Code in ActorErrorCode]?: DeadLetterReason } = {
  ACTOR_STREAMS_FULL: 'streams-full',
  ACTOR_PAYLOAD_INVALID: 'payload-invalid',
  // It restarts too late for whoever asks.
  ACTOR_REMOTE: 'expired',
};

/** The actor, as its thread needs it. */
export interface MailOwner {
  readonly kernel: Kernel;
  readonly protocol: Protocol;
  readonly address: string;
  refOf(data: RefData): ActorRef;
  noteFailure(error: unknown, message: string): void;
  /** These were not begun; the oldest first. */
  takeBack(envelopes: readonly Envelope[]): void;
}

export interface MailOptions {
  readonly owner: MailOwner;
  readonly frames: FrameWriter<ToThread>;
  readonly progress: Progress;
  /** How many messages may be in the thread at all. */
  readonly slotsMax: number;
  /** How many may follow the one that is handled. */
  readonly aheadMax: number;
  /** A handler goes on although nobody waits for it. */
  readonly onOverrun: (message: string) => void;
}

export class ThreadMail {
  readonly flight: Flight;
  readonly #options: MailOptions;
  readonly #refOf = (data: RefData): ActorRef => this.#options.owner.refOf(data);

  constructor(options: MailOptions) {
    this.#options = options;
    this.flight = new Flight(options.slotsMax, options.aheadMax);
  }

  /** Leaves with the next flush of the frames. */
  send(envelope: Envelope): void {
    const { flight } = this;
    const { frames, progress, owner } = this.#options;
    const slot = flight.nextSlot();
    const { reply } = envelope;
    const frame = messageFrame(
      frames.packer,
      owner.kernel.runtime,
      idOfSlot(slot),
      withParsedHeader(envelope),
    );
    const { bytes, moved } = frames.packer;
    flight.add({ slot, envelope, bytes, isMoved: moved.length > 0, isAside: false });
    progress.enter(slot);
    try {
      frames.add(frame);
    } catch (error) {
      if (!isActorError(error)) throw error;
      flight.remove(slot);
      owner.kernel.discard(envelope, owner.address, 'not-serializable');
      reply?.reject(error);
      return;
    }
    if (reply === undefined) return;
    reply.stage = flight.length === 1 ? 'started' : 'delivered';
    const withdraw = (reason: unknown): void => this.#withdraw(slot, envelope, reason);
    reply.onAbort = withdraw;
    if (reply.kind === 'ask') return;
    const grant = (added: number): void => {
      frames.add(['credit', idOfSlot(slot), added]);
      frames.flush();
    };
    reply.onCredit = grant;
  }

  answered(frame: AnswerFrame): void {
    const { owner, progress } = this.#options;
    const slot = slotOfId(frame[1]);
    if (frame[0] === 'item') {
      const reply = this.flight.get(slot)?.envelope.reply;
      if (reply?.kind === 'stream') reply.next(unpack(frame[2], frame[3], this.#refOf));
      return;
    }
    const envelope = this.flight.remove(slot)?.envelope;
    if (envelope === undefined) return;
    const { reply } = envelope;
    const error = frame[0] === 'failed' ? errorOf(frame, this.#refOf) : undefined;
    const gaveUp = error?.code === 'ACTOR_TERMINATED' && reply?.withdrawn !== undefined;
    // The thread checks the payload when the message has its turn, and that is not the handler.
    const hadBegun = progress.hasBegun(slot) && error?.code !== 'ACTOR_PAYLOAD_INVALID';
    const outcome = error === undefined ? 'ok' : outcomeOf(error, gaveUp);
    if (hadBegun && outcome === 'failed') owner.noteFailure(error?.cause ?? error, envelope.method.name);
    if (hadBegun) this.#count(envelope, outcome);
    else owner.kernel.discard(envelope, owner.address, (error && reasons[error.code]) ?? 'terminated');
    if (error !== undefined) reply?.reject(error);
    else if (reply?.kind === 'stream') reply.end();
    else if (frame[0] === 'answer') reply?.resolve(unpack(frame[2], frame[3], this.#refOf));
  }

  /** The thread will not begin it. */
  returned(slot: number): void {
    this.#giveBack([this.flight.remove(slot)]);
  }

  /** Takes back what the thread has not begun, and now never will. */
  recall(): void {
    const all = [...this.flight.values()].filter(({ slot }) => this.#options.progress.withdraw(slot));
    this.#giveBack(all.map(({ slot }) => this.flight.remove(slot)));
  }

  /** The thread is gone. Gives what it had begun, for which somebody may wait; the rest goes back. */
  abandon(): readonly Envelope[] {
    const all = this.flight.clear();
    const begun = all.filter(({ slot }) => this.#options.progress.hasBegun(slot));
    this.#giveBack(all.filter((one) => !begun.includes(one)));
    return begun.map(({ envelope }) => envelope);
  }

  /** Its handler has failed with the thread. */
  failed(envelope: Envelope, error: ActorError): void {
    this.#count(envelope, 'failed');
    envelope.reply?.reject(error);
  }

  #count({ method }: Envelope, outcome: ReturnType<typeof outcomeOf>): void {
    const { kernel, protocol } = this.#options.owner;
    kernel.counts.of(protocol.name).of(method.name)[outcome] += 1;
  }

  /** Nobody waits for the answer any more. */
  #withdraw(slot: number, envelope: Envelope, reason: unknown): void {
    const { frames, progress, owner, onOverrun } = this.#options;
    const one = this.flight.get(slot);
    if (one?.envelope !== envelope || progress.withdraw(slot)) return;
    progress.cancel(slot);
    frames.add(['cancel', idOfSlot(slot), envelope.reply?.withdrawn === 'expired', packError(reason)]);
    frames.flush();
    // A thread answers at once that a stream has ended, unless it computes.
    owner.kernel.runtime.after(one.isAside ? streamGraceMs : graceMs, () => {
      const goesOn = progress.isInHand(slot) || (one.isAside && progress.hasNoneInHand);
      if (this.flight.get(slot) === one && goesOn) onOverrun(envelope.method.name);
    });
  }

  /** Those whose bytes are gone can't be sent again. */
  #giveBack(all: readonly (Flying | undefined)[]): void {
    const { owner } = this.#options;
    const whole: Envelope[] = [];
    for (const one of all) {
      if (one?.isMoved === false) whole.push(one.envelope);
      else if (one !== undefined) {
        owner.kernel.discard(one.envelope, owner.address, 'terminated');
        const error = threadLost(owner.address, new Error('the bytes were moved there'), 'none');
        one.envelope.reply?.reject(error);
      }
    }
    owner.takeBack(whole);
  }
}
