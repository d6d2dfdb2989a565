// Connects the SDK's `Chat` to a stored chat.
//
// A `ChatTransport` alone is not enough. It can't set the messages, and its signal aborts both for Stop and
// for an unmounted component, which must not end the answer. So this transport also owns its `Chat`.

import type { ClientRef } from '@actor/client';
import { live, type LiveView } from '@actor/client/live';
import type { Protocol } from '@actor/core';
import type { AbstractChat, ChatInit, ChatTransport, UIMessage, UIMessageChunk } from 'ai';
import { type ChatMessages, responsesIn, type Transcript, withResponses } from '../transcript.ts';

/**
 * Creates a `Chat` for `useChat({ chat })`. It loads the stored messages, and follows every answer, also
 * those that another tab asks for. `stop()` ends the answer on the server, and `dispose()` only disconnects
 * this object.
 * @param Chat - The class from your framework's package, such as `@ai-sdk/react`.
 * @example
 * const chat = connectChat(Chat, client.ref('support', 'order-7'));
 */
export function connectChat<M extends UIMessage, C extends AbstractChat<M>>(
  Chat: new (init: ChatInit<M>) => C,
  ref: ClientRef<Protocol<ChatMessages>>,
  init: Omit<ChatInit<M>, 'transport'> = {},
): C {
  return new Transport(Chat, ref, init).chat;
}

/** The timeout is longer than a failover, so that a call survives one. */
const callOptions = { timeoutMs: 60_000 };
const resumeTimeoutMs = 3_600_000;
const reopensMax = 10;

class Transport<M extends UIMessage, C extends AbstractChat<M>> implements ChatTransport<M> {
  readonly chat: C;
  readonly #ref: ClientRef<Protocol<ChatMessages>>;
  readonly #view: LiveView<Transcript>;
  /** The newest revision that the page shows. After a `send`, it is ahead of the view. */
  #shownRevision = 0;
  #sending: Promise<unknown> | undefined;
  #stopping: Promise<unknown> | undefined;

  constructor(Chat: new (init: ChatInit<M>) => C, ref: ClientRef<Protocol<ChatMessages>>, init: ChatInit<M>) {
    this.#ref = ref;
    this.#view = live(ref).transcript();
    const onFinish: typeof init.onFinish = (event) => {
      void Promise.resolve().then(() => this.#showTranscript());
      init.onFinish?.(event);
    };
    this.chat = new Chat({ ...init, transport: this, onFinish });
    let wasStored = false;
    const unsubscribe = this.#view.subscribe(({ status, value, error }) => {
      // A chat that has been deleted starts again at revision 0.
      if (wasStored && value?.revision === 0) this.#shownRevision = -1;
      wasStored = Boolean(value?.revision);
      const isFinal = status === 'failed' && !(error as { retryable?: boolean }).retryable;
      // Only a request can set the error of a `Chat`.
      if (isFinal && this.chat.status === 'ready') void this.chat.resumeStream();
      else this.#showTranscript();
    });
    const disconnect = this.chat.stop;
    this.chat.dispose = () => (unsubscribe(), disconnect());
    this.chat.stop = async () => {
      const stopping = this.#stopAnswer();
      this.#stopping = stopping.catch((error: Error) => {
        this.#shownRevision = -1;
        this.#showTranscript();
        init.onError?.(error);
      });
      await Promise.all([disconnect(), this.#stopping]);
    };
  }

  readonly sendMessages: ChatTransport<M>['sendMessages'] = async ({ messages, body, abortSignal }) => {
    const message = messages.at(-1);
    await this.#stopping;
    const request =
      message?.role === 'assistant'
        ? { responses: responsesIn(message, (await this.#view.get(callOptions)).messages.at(-1)) }
        : { message };
    abortSignal?.throwIfAborted();
    const sending = this.#ref.reliable.ask.send({ ...request, body }, callOptions);
    this.#sending = sending.then(
      (revision) => (this.#shownRevision = revision),
      () => {},
    );
    return this.#read(await sending, abortSignal);
  };

  readonly reconnectToStream: ChatTransport<M>['reconnectToStream'] = async ({ abortSignal }) => {
    const { status, value, error } = this.#view.current;
    if (status === 'failed') throw error;
    if (!value?.isAnswering) return null;
    return this.#read(value.revision, abortSignal, this.#prepareToResume(value.messages));
  };

  /**
   * The SDK continues a stored message only if it has an unfinished tool call, and otherwise adds a second
   * message. So this marks the last call as unfinished, and returns the chunk that finishes it again.
   */
  #prepareToResume(messages: UIMessage[]): UIMessageChunk | undefined {
    const lastMessage = messages.at(-1);
    const call = lastMessage?.parts
      .filter((part) => 'toolCallId' in part)
      .findLast(({ state }) => state === 'output-available' || state === 'output-error');
    if (lastMessage === undefined || call === undefined) return undefined;
    const parts = lastMessage.parts.map((part) =>
      part === call ? { ...call, state: 'input-streaming' } : part,
    );
    this.chat.messages = messages.with(-1, { ...lastMessage, parts } as M) as M[];
    const { toolCallId, output, errorText } = call;
    return errorText === undefined
      ? { type: 'tool-output-available', toolCallId, output }
      : { type: 'tool-output-error', toolCallId, errorText };
  }

  #showTranscript(): void {
    const { chat } = this;
    const { value } = this.#view.current;
    if (chat.status === 'submitted' || chat.status === 'streaming') return;
    if (value === undefined || value.revision <= this.#shownRevision) return;
    this.#shownRevision = value.revision;
    // The page may have responses that it hasn't sent yet.
    chat.messages = value.messages.map((one) => withResponses(one, responsesIn(chat.lastMessage, one)) as M);
    if (value.isAnswering) void chat.resumeStream();
  }

  /** Resolves when the chat accepts the next message. */
  async #stopAnswer(): Promise<void> {
    await this.#sending;
    const revision = this.#shownRevision;
    await this.#ref.reliable.ask.stop(revision, callOptions);
    for await (const _ of this.#follow(revision, Number.MAX_SAFE_INTEGER));
  }

  async *#follow(revision: number, after: number, signal?: AbortSignal): AsyncIterable<UIMessageChunk[]> {
    const resume = () => ({ revision, after });
    for (let failures = 0; ;) {
      try {
        for await (const item of this.#ref.stream.follow(resume(), { signal, resume, resumeTimeoutMs })) {
          [after, failures] = [item.count, 0];
          yield item.chunks;
        }
        return;
      } catch (error) {
        // A chat that loses its node or lease can't reopen its feed. Its handler then fails, which `resume`
        // doesn't retry.
        if ((error as { code?: unknown }).code !== 'ACTOR_REMOTE' || ++failures > reopensMax) throw error;
      }
    }
  }

  #read(
    revision: number,
    signal: AbortSignal | undefined,
    first?: UIMessageChunk,
  ): ReadableStream<UIMessageChunk> {
    const items = this.#follow(revision, 0, signal);
    return new ReadableStream({
      async start(controller) {
        if (first !== undefined) controller.enqueue(first);
        for await (const chunks of items) for (const chunk of chunks) controller.enqueue(chunk);
        controller.close();
      },
    });
  }
}
