// One reliable send (G3): the same request again and again, until the receiver has acknowledged it or trying again is of no use.

import { Call } from './ask.ts';
import { reliableOptions } from '../contract/call-options.ts';
import { Envelope } from '../contract/envelope.ts';
import { ActorError, isActorError, type Outcome } from '../errors.ts';
import { unacknowledged } from '../contract/failure.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Method } from '../contract/method.ts';
import type { ReliableOptions } from '../contract/ref.ts';
import { withOwnBytes } from '../contract/snapshot.ts';
import { mayFareBetter, pauseAfter } from './retry.ts';
import type { Runtime } from '../runtime/runtime.ts';

export interface Delivery {
  readonly kernel: Kernel;
  readonly recipient: Recipient;
  readonly method: Method;
  readonly payload: unknown;
}

/** Resolves when the receiver has acknowledged it. */
export async function deliver(
  { kernel, recipient, method, payload: given }: Delivery,
  options?: ReliableOptions,
): Promise<void> {
  const { runtime } = kernel;
  const { key = newKey(runtime), timeoutMs, signal } = reliableOptions.read(options);
  // A later try must send the same bytes, although the sender may have reused its buffer.
  const payload = withOwnBytes(given);
  const speaker = kernel.speaker();
  const { self: sender, ownership, headers } = speaker ?? {};
  const cause = speaker?.cause();
  const untilMs = runtime.monotonicMs() + timeoutMs;
  const leftMs = (): number => Math.max(0, untilMs - runtime.monotonicMs());
  // Each has all the time that is left: what is lost on its way ends it sooner, and a handler may take long.
  const send = (): Promise<unknown> =>
    new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const call = new Call(kernel, recipient, method, leftMs(), cause, resolve, reject, key);
      cause?.asks?.add(call);
      if (signal !== undefined) call.listen(signal);
      kernel.send(new Envelope(method, payload, sender, call, headers), recipient, ownership);
    });
  let outcome: Outcome = 'none';
  for (let tries = 1; ; tries += 1) {
    try {
      await send();
      return;
    } catch (error) {
      if (!isActorError(error) || error === signal?.reason) throw error;
      if (error.outcome === 'unknown') outcome = 'unknown';
      if (leftMs() === 0)
        throw unacknowledged(recipient.address, method, { timeoutMs, tries, outcome, cause: error });
      const maySpeak = !kernel.stopped && ownership?.isHeld !== false;
      if (!maySpeak || !mayFareBetter(error, recipient)) throw withOutcome(error, outcome);
    }
    await pauseAfter(kernel, tries, leftMs(), signal);
  }
}

/** An earlier try may have run, whatever became of the last one. */
function withOutcome(error: ActorError, outcome: Outcome): ActorError {
  if (error.outcome === outcome) return error;
  const { code, message, details, refusal } = error;
  return new ActorError(code, message, { details, refusal, outcome, cause: error });
}

const newKey = (runtime: Runtime): string =>
  Array.from(runtime.randomBytes(12), (byte) => byte.toString(16).padStart(2, '0')).join('');
