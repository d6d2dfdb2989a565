// The bytes of one request body, counted towards the same budget as its user's WebSocket sessions.

import type { Subjects } from '../subjects.ts';

export class BodyBudget {
  readonly #subjects: Subjects;
  readonly #subject: string;
  #bytes = 0;

  constructor(subjects: Subjects, subject: string) {
    this.#subjects = subjects;
    this.#subject = subject;
  }

  /** Returns false if the bytes don't fit. */
  admit(bytes: number): boolean {
    if (!this.#subjects.get(this.#subject).admit(bytes, this.#bytes)) return false;
    this.#bytes += bytes;
    return true;
  }

  release(): void {
    this.#subjects.get(this.#subject).release(this.#bytes);
    this.#bytes = 0;
  }
}
