// Holds this tab's token, and sends console requests with it. The token is kept in `sessionStorage`, so it is
// discarded when the tab closes. All tabs of an endpoint share the latest sign-in or sign-out.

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

export const createRandomId = (): string => crypto.getRandomValues(new Uint32Array(4)).join('-');

/** Returns false only if the node has rejected the request before it could have an effect. */
export const mayHaveBeenApplied = (error: unknown): boolean =>
  !(error instanceof RequestError) || error.status === 409 || error.status >= 500;

export const describeFailedChange = (error: unknown): string =>
  error instanceof RequestError
    ? error.message
    : 'The node did not respond. The request may still have been applied.';

/** A new tab asks for the token, and the others offer theirs. A sign-in replaces the token of every tab. */
type TabMessage =
  | { readonly is: 'question' | 'sign-out' }
  | { readonly is: 'offer' | 'sign-in'; readonly token: string };

export class ConsoleSession {
  /** Called when a new token is set. */
  readonly onToken: () => void;
  /** Called when the user asks to enter a token. */
  readonly onSignIn: () => void;
  /** Called when this tab may have changed something in the cluster. */
  readonly onChange: () => void;
  readonly findRuns: FindRuns = (question) => this.request('find', question);
  readonly sendRunMessage: SendRunMessage = (question) => this.request('call', question);
  readonly #tabChannel = new BroadcastChannel(tokenStorageKey);

  constructor({ onToken, onSignIn, onChange }: Pick<ConsoleSession, 'onToken' | 'onSignIn' | 'onChange'>) {
    this.onToken = onToken;
    this.onSignIn = onSignIn;
    this.onChange = onChange;
    this.#tabChannel.addEventListener('message', ({ data }: MessageEvent<TabMessage>) => {
      const { token } = this;
      if (data.is === 'question' && token !== null) this.#post({ is: 'offer', token });
      if (data.is === 'sign-out') this.#reloadWithoutToken();
      if ('token' in data && (data.is === 'offer' ? token === null : token !== data.token))
        this.#store(data.token);
    });
    if (this.token === null) this.#post({ is: 'question' });
  }

  get token(): string | null {
    return sessionStorage.getItem(tokenStorageKey);
  }

  signIn(token: string): void {
    this.#post({ is: 'sign-in', token });
    this.#store(token);
  }

  forgetToken(): void {
    sessionStorage.removeItem(tokenStorageKey);
  }

  signOut(): void {
    this.#post({ is: 'sign-out' });
    this.#reloadWithoutToken();
  }

  /** The reload removes all data from the page. */
  #reloadWithoutToken(): void {
    this.forgetToken();
    location.reload();
  }

  #store(token: string): void {
    sessionStorage.setItem(tokenStorageKey, token);
    this.onToken();
  }

  #post(message: TabMessage): void {
    this.#tabChannel.postMessage(message);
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
    // The browser may resend a request when a connection breaks. The node rejects the copy by this random id, unless
    // the call has a key, with which the copy gets the first reply.
    const once = question.confirm === undefined || name === 'reliableCall' ? undefined : createRandomId();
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
