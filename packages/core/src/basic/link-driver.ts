// Decides when a link is polled: once after each turn of the event loop that changed it, so that the turn's
// frames share packets, and whenever an acknowledgement or a retransmission is due.

import type { Runtime, Timer } from '../runtime/runtime.ts';
import type { Link } from './link.ts';
import type { Data } from './packets.ts';

export class LinkDriver {
  readonly #link: Link;
  readonly #runtime: Runtime;
  readonly #send: (packet: Data) => void;
  #timer: Timer | undefined;
  #timerDueMs = Infinity;
  #isPollDue = false;
  #isStopped = false;

  constructor(link: Link, runtime: Runtime, send: (packet: Data) => void) {
    this.#link = link;
    this.#runtime = runtime;
    this.#send = send;
  }

  pollSoon(): void {
    if (this.#isPollDue) return;
    this.#isPollDue = true;
    this.#runtime.macrotask(() => {
      this.#isPollDue = false;
      this.#poll();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #poll(): void {
    if (this.#isStopped) return;
    const nowMs = this.#runtime.monotonicMs();
    for (const packet of this.#link.poll(nowMs)) this.#send(packet);
    // Keep a timer that will fire too early. Most deadlines move before they are reached, so resetting it is wasted
    // work.
    const dueMs = this.#link.nextDeadlineMs();
    if (dueMs >= this.#timerDueMs) return;
    this.#timer?.cancel();
    this.#timerDueMs = dueMs;
    this.#timer = this.#runtime.after(Math.max(1, dueMs - nowMs), () => {
      this.#timerDueMs = Infinity;
      this.#poll();
    });
  }
}
