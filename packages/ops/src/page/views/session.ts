// Holds this tab's token, and sends console requests with it. The token is kept in `sessionStorage`, so it is
// discarded when the tab closes. A new tab gets the token from other open tabs of the same endpoint.

import type { ConsoleQuestions, KindDescription } from '@actor/cluster';
import type { SendRunMessage } from '../run-actions.ts';
import type { FindRuns } from '../run-list.ts';

const tokenStorageKey = 'actor-admin-token';
/**
 * The timeout of a console request. It is longer than the node's own timeouts, so that the node's more
 * specific error arrives first.
 */
const requestTimeoutMs = 20_000;

/** An entity type, and the current user's permissions. */
export interface EntityTypeInfo extends KindDescription {
  readonly may: readonly string[];
  readonly isDevelopment: boolean;
}

export type ConsoleResponse<N extends keyof ConsoleQuestions> = N extends 'kind'
  ? EntityTypeInfo
  : ConsoleQuestions[N]['answer'];

/** An error whose message can be shown to the user: the node rejected a request, or the input is invalid. */
export class RequestError extends Error {
  /** The HTTP status. It is 400 for errors that the page raises itself. */
  status = 400;
}

export class ConsoleSession {
  /** Called when a new token is set. */
  readonly onToken: () => void;
  /** Called when the user asks to enter a token. */
  readonly onSignIn: () => void;
  readonly findRuns: FindRuns = (question) => this.request('find', question);
  readonly sendRunMessage: SendRunMessage = (question) => this.request('call', question);
  readonly #tabChannel = new BroadcastChannel(tokenStorageKey);

  constructor({ onToken, onSignIn }: Pick<ConsoleSession, 'onToken' | 'onSignIn'>) {
    this.onToken = onToken;
    this.onSignIn = onSignIn;
    this.#tabChannel.addEventListener('message', ({ data }: MessageEvent<string | null>) => {
      if (data === null && this.token !== null) this.#tabChannel.postMessage(this.token);
      if (data !== null && this.token === null) this.token = data;
    });
    if (this.token === null) this.#tabChannel.postMessage(null);
  }

  get token(): string | null {
    return sessionStorage.getItem(tokenStorageKey);
  }

  set token(token: string | null) {
    if (token === null) sessionStorage.removeItem(tokenStorageKey);
    else {
      sessionStorage.setItem(tokenStorageKey, token);
      this.onToken();
    }
  }

  get headers(): Record<string, string> {
    return this.token === null ? {} : { authorization: `Bearer ${this.token}` };
  }

  /**
   * Sends a console request, without retrying.
   * @throws {@link RequestError} if the node rejects the request, and any error that `fetch` throws.
   */
  async request<N extends keyof ConsoleQuestions>(
    name: N,
    question: ConsoleQuestions[N]['question'] & { readonly confirm?: string | undefined },
  ): Promise<ConsoleResponse<N>> {
    // The browser may resend a request when a connection breaks. The node uses this random id to deduplicate
    // it.
    const once =
      question.confirm === undefined ? undefined : crypto.getRandomValues(new Uint32Array(4)).join('-');
    const response = await fetch(`console/${name}`, {
      method: 'POST',
      headers: { ...this.headers, 'content-type': 'application/json' },
      body: JSON.stringify({ ...question, once }),
      signal: AbortSignal.timeout(requestTimeoutMs),
    });
    if (response.ok) return (await response.json()) as ConsoleResponse<N>;
    const error = new RequestError((await response.text()).trim() || `HTTP status ${response.status}`);
    error.status = response.status;
    throw error;
  }
}
