// Records the messages that one actor of the workload sends, and their results, in the history.

import { isActorError, reliable } from '@actor/core';
import type { SimulatedProcess } from '../simulated-process.ts';
import type { Target } from './contract.ts';

export interface AskSettings {
  readonly timeoutMs: number;
  readonly isSure?: boolean;
  readonly signal?: AbortSignal;
}

/** The mean delay before a reliable tell is deliberately sent again. */
const meanResendDelayMs = 3_000;

export class MessageLog {
  readonly #process: SimulatedProcess;
  readonly #sender: string;

  constructor(process: SimulatedProcess, path: string) {
    this.#process = process;
    this.#sender = `${process.id}/${path}`;
  }

  /**
   * Records a `sent` event and returns the message id. Call it before sending, because a local receiver may
   * start immediately.
   */
  recordSent(what: 'tell' | 'ask' | 'stream', receiver: string): number {
    const { id: process, nextId, record } = this.#process;
    const id = nextId();
    record({ kind: 'sent', id, process, sender: this.#sender, receiver, what });
    return id;
  }

  /**
   * Sends a reliable tell with its id as the key. Sometimes sends it again later, as a caller that is unsure
   * of the outcome would.
   */
  sendReliably({ ref, name }: Target, asking: AskSettings): Promise<void> {
    const { runtime, random, calm } = this.#process;
    const { timeoutMs } = asking;
    return this.trackReliable(name, asking, (id) => {
      const once = (): Promise<void> => reliable(ref).tell.add({ id }, { key: `${id}`, timeoutMs });
      if (random.chance(0.3))
        runtime.after(
          random.exponential(meanResendDelayMs),
          () => void (calm.aborted || once().catch(() => {})),
        );
      return once();
    });
  }

  /** Calls `send`, and records its message as a reliable tell. The message of a reminder counts as one too. */
  async trackReliable(
    receiver: string,
    asking: AskSettings,
    send: (id: number) => Promise<void>,
  ): Promise<void> {
    const id = this.#process.nextId();
    this.#process.record({ kind: 'entrusted', id, sender: this.#sender, receiver });
    await this.trackAsk(id, asking, send(id)).catch(() => {});
  }

  trackAsk<T>(id: number, { timeoutMs, isSure = false, signal }: AskSettings, asked: Promise<T>): Promise<T> {
    const deadlineMs = this.#process.runtime.monotonicMs() + timeoutMs;
    this.#process.record({ kind: 'asked', id, process: this.#process.id, deadlineMs, isSure });
    return this.recordSettlement(id, asked, signal);
  }

  /** Records that the sender has stopped waiting for a message whose outcome is unknown. */
  recordAbandoned(id: number): void {
    this.#process.record({
      kind: 'settled',
      id,
      how: 'aborted',
      clockMs: this.#process.runtime.monotonicMs(),
      heldMs: 0,
    });
  }

  async recordSettlement<T>(id: number, settling: Promise<T>, signal?: AbortSignal): Promise<T> {
    const { runtime, heldMs } = this.#process;
    const heldBeforeMs = heldMs();
    const settled = (how: 'value' | 'error' | 'aborted', known: object = {}): void => {
      const now = { clockMs: runtime.monotonicMs(), heldMs: heldMs() - heldBeforeMs };
      this.#process.record({ kind: 'settled', id, how, ...known, ...now });
    };
    try {
      const value = await settling;
      settled('value');
      return value;
    } catch (error) {
      // Record the call as aborted if it rejected with the reason of the caller's abort signal, even if that
      // reason is an `ActorError`.
      const isAbortReason = signal?.aborted === true && signal.reason === error;
      if (isAbortReason || !isActorError(error)) settled('aborted');
      else settled('error', { code: error.code, outcome: error.outcome });
      throw error;
    }
  }
}
