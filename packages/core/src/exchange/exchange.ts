// Combines all pending requests and watches on one connection to a peer, in both directions. They all end
// when the connection closes.

import type { Recipient } from '../contract/recipient.ts';
import type { ActorError, Outcome } from '../errors.ts';
import { Asking, type AskingOptions } from './asking.ts';
import type { Line } from './line.ts';
import { Serving, type ServingOptions } from './serving.ts';
import { Watched, Watching } from './watching.ts';

/**
 * The options of {@link Exchange}.
 * @experimental
 */
export interface ExchangeOptions extends AskingOptions, ServingOptions {}

/**
 * The requests and watches that are pending in both directions on one connection.
 * @experimental
 */
export class Exchange<To extends Recipient> {
  readonly asking: Asking<To>;
  readonly serving: Serving;
  readonly watching: Watching<To>;
  readonly watched: Watched;

  constructor(line: Line<To>, options: ExchangeOptions) {
    this.asking = new Asking(line, options);
    this.serving = new Serving(line, options);
    this.watching = new Watching(line);
    this.watched = new Watched(line, 1_000_000);
  }

  /**
   * Ends all requests and watches because the connection is lost. Callers get the error, running handlers are
   * cancelled, and watchers are notified of termination.
   */
  end(lost: (outcome: Outcome) => ActorError): void {
    this.asking.end(lost);
    this.serving.stop(lost('unknown'));
    this.watched.end();
    this.watching.end();
  }
}
