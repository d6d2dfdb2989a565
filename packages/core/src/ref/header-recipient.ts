// A recipient wrapper that adds headers to messages before any interceptor sees them.

import { Envelope, type Headers } from '../contract/envelope.ts';
import type { Recipient, Watcher } from '../contract/recipient.ts';
import type { SendResult } from '../contract/ref.ts';

export class HeaderRecipient implements Recipient {
  /** The wrapped recipient, which is never another `HeaderRecipient`. */
  readonly inner: Recipient;
  readonly #headers: Headers;

  constructor(target: Recipient, headers: Headers) {
    const isNested = target instanceof HeaderRecipient;
    this.inner = isNested ? target.inner : target;
    this.#headers = Object.freeze({ ...(isNested && target.#headers), ...headers });
  }

  get address(): string {
    return this.inner.address;
  }

  get uid(): number | undefined {
    return this.inner.uid;
  }

  send(envelope: Envelope): SendResult {
    return this.inner.send(this.addHeaders(envelope));
  }

  addHeaders({ method, payload, sender, reply, headers }: Envelope): Envelope {
    const all = headers === undefined ? this.#headers : { ...headers, ...this.#headers };
    return new Envelope(method, payload, sender, reply, all);
  }

  watch(watcher: Watcher): void {
    this.inner.watch(watcher);
  }

  unwatch(watcher: Watcher): void {
    this.inner.unwatch(watcher);
  }
}
