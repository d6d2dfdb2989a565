// Connects the SDK's `Chat` to a stored chat.
//
// A `ChatTransport` alone is not enough. It can't set the messages, and its signal aborts both for Stop and
// for an unmounted component, which must not end the answer. So this transport also owns its `Chat`.

import type { ClientRef } from '@actor/client';
import { live, type LiveView } from '@actor/client/live';
import type { ActorError, Protocol } from '@actor/core';
import type { AbstractChat, ChatInit, ChatTransport, UIMessage, UIMessageChunk } from 'ai';
import type { ChatMessages, Transcript } from '../transcript.ts';
import { ShownMessages } from './shown-messages.ts';

/** The members that {@link connectChat} adds to a `Chat`, which starts with the newest messages. */
export interface OlderMessages {
  /** True if the chat has messages before the first one in `messages`. */
  readonly hasOlder: boolean;
  /** Adds about 100 kB of those messages to `messages`. */
  loadOlder(): Promise<void>;
}

/**
 * Creates a `Chat` for `useChat({ chat })`. It loads the newest messages, and follows every answer, also
 * those that another tab asks for. `stop()` ends the answer on the server, and `dispose()` only disconnects
 * this object.
 *
 * Unlike in a plain `Chat`, the initial `messages` are only shown, and a page must load the older messages before it
 * removes all messages. An error in `onData` doesn't stop the answer, which appears when it is stored. A stopped or
 * failed answer keeps only the text of its last response, with the state `done`.
 * @param Chat - The class from your framework's package, such as `@ai-sdk/react`.
 * @example
 * const chat = connectChat(Chat, client.ref('support', 'order-7'));
 */
export function connectChat<M extends UIMessage, C extends AbstractChat<M>>(
  Chat: new (init: ChatInit<M>) => C,
  ref: ClientRef<Protocol<ChatMessages>>,
  init: Omit<ChatInit<M>, 'transport'> = {},
): C & OlderMessages {
  return new Transport(Chat, ref, init).chat;
}

/** The timeout is longer than a failover, so that a call survives one. */
const callOptions = { timeoutMs: 60_000 };
const resumeTimeoutMs = 3_600_000;
const reopensMax = 10;
const refusalTexts: Readonly<Record<string, string>> = {
  busy: 'The chat is busy with another answer. Try again when it has ended.',
  full: 'This change exceeds a size limit of the chat (full). Send or remove less at a time.',
  mismatch: "The request doesn't fit the stored messages. Respond to each tool call, or send a new message.",
  stale: 'The chat has changed in the meantime, so nothing was changed. Try again.',
};

class Transport<M extends UIMessage, C extends AbstractChat<M>> implements ChatTransport<M> {
  readonly chat: C & OlderMessages;
  readonly #ref: ClientRef<Protocol<ChatMessages>>;
  readonly #view: LiveView<Transcript>;
  /** The newest revision that the page shows. After a `send`, it is ahead of the view. */
  #shownRevision = 0;
  readonly #shown: ShownMessages;
  /** The answer that the page has followed since the last transcript. The server doesn't store an empty one. */
  #followedId: string | undefined;
  /** Set if the page's messages must return to the stored ones, followed by the message that was refused. */
  #refused: { message?: UIMessage | undefined } | undefined;
  #storedError: Error | undefined;
  #sending: Promise<unknown> | undefined;
  #stopping: Promise<unknown> | undefined;

  constructor(Chat: new (init: ChatInit<M>) => C, ref: ClientRef<Protocol<ChatMessages>>, init: ChatInit<M>) {
    this.#ref = ref;
    this.#view = live(ref).transcript();
    this.#shown = new ShownMessages(init.messages);
    const onFinish: typeof init.onFinish = (event) => {
      const answer = event.messages.find(({ id }) => id === event.message.id);
      if (answer && !this.#refused) {
        this.#shown.addAnswer(answer);
        this.#followedId = answer.id;
      }
      void Promise.resolve().then(() => this.#showTranscript());
      init.onFinish?.(event);
    };
    this.chat = Object.defineProperties(new Chat({ ...init, transport: this, onFinish }), {
      hasOlder: { get: () => this.#shown.before !== undefined },
      loadOlder: { value: () => this.#loadOlder() },
    }) as C & OlderMessages;
    let viewRevision = 0;
    const unsubscribe = this.#view.subscribe(({ status, value, error }) => {
      // The revision goes back if the chat is deleted or restored.
      if (value !== undefined && value.revision < viewRevision) this.#shownRevision = -1;
      viewRevision = value?.revision ?? viewRevision;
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

  readonly sendMessages: ChatTransport<M>['sendMessages'] = async (options) => {
    const { messages, trigger, messageId, body, abortSignal } = options;
    const seen = this.#shownRevision;
    await this.#stopping;
    const stored = await this.#storedMessages();
    abortSignal?.throwIfAborted();
    const last = messages.at(-1);
    const refuse = (error: unknown): never => {
      this.#refused = { message: last?.role === 'user' ? last : undefined };
      if (last) this.#shown.addLocal(last.id);
      throw error;
    };
    let prepared: ReturnType<ShownMessages['requestFor']>;
    try {
      if (trigger === 'submit-message' && messageId !== undefined && messageId !== last?.id)
        throw new Error('Only the last answer can be continued. Send a new message.');
      prepared = this.#shown.requestFor(messages, stored);
    } catch (error) {
      return refuse(error);
    }
    const { request, accept } = prepared;
    const sending = this.#ref.reliable.ask.send({ ...request, seen, body }, callOptions);
    this.#sending = sending.then(
      (revision) => {
        accept();
        [this.#shownRevision, this.#refused] = [revision, undefined];
        if (request.removed?.length) this.#shown.removalRevision = revision;
      },
      () => {},
    );
    const revision = await sending.catch((error: ActorError) => {
      error.message = refusalTexts[error.refusal?.name ?? ''] ?? error.message;
      // After any other failure, the next request sends the same changes again.
      if (error.refusal || (error.outcome === 'none' && !error.retryable)) refuse(error);
      throw error;
    });
    return this.#read(revision, abortSignal);
  };

  readonly reconnectToStream: ChatTransport<M>['reconnectToStream'] = async ({ abortSignal }) => {
    const { status, value, error } = this.#view.current;
    if (status === 'failed') throw error;
    if (value?.error !== undefined) throw (this.#storedError = new Error(value.error));
    if (!value?.isAnswering) return null;
    return this.#read(value.revision, abortSignal, this.#prepareToResume(value));
  };

  /** Returns the newest stored messages. Just after an answer, the view may not have them yet. */
  async #storedMessages(): Promise<UIMessage[]> {
    const followedId = this.#followedId;
    const { value } = this.#view.current;
    if (followedId === undefined) return value?.messages ?? [];
    const isCurrent = value !== undefined && value.revision > this.#shownRevision;
    const { messages, isAnswering } = isCurrent ? value : await this.#view.get(callOptions);
    if (!isAnswering && !messages.some(({ id }) => id === followedId)) this.#shown.removeAnswer(followedId);
    return messages;
  }

  /**
   * The SDK continues a stored message only if it has an unfinished tool call, and otherwise adds a second
   * message. So this adds a step with such a call, and returns the chunk that removes the call again.
   */
  #prepareToResume(transcript: Transcript): UIMessageChunk | undefined {
    const stored = transcript.messages.at(-1);
    if (stored?.role !== 'assistant') return undefined;
    const call = { type: 'dynamic-tool', toolName: '', toolCallId: '', state: 'input-streaming' };
    const continued = { ...stored, parts: [...stored.parts, { type: 'step-start' }, call] } as M;
    this.chat.messages = [...this.chat.messages.filter(({ id }) => id !== stored.id), continued];
    return { type: 'reset-step' };
  }

  #showTranscript(): void {
    const { chat } = this;
    const { value } = this.#view.current;
    if (chat.status === 'submitted' || chat.status === 'streaming' || value === undefined) return;
    const isNew = value.revision > this.#shownRevision;
    const [refused, hasFollowed] = [this.#refused, this.#followedId !== undefined];
    // The view can be behind the page. A later value then undoes the refused changes.
    if (!isNew && !(refused && value.revision === this.#shownRevision)) return;
    [this.#shownRevision, this.#followedId] = [value.revision, undefined];
    const messages = refused ? this.#shown.reset(value) : this.#shown.withTranscript(value, chat.messages);
    this.#refused = undefined;
    // As with the plain SDK, the message stays for `regenerate()`, or for the page to remove.
    const { message } = refused ?? {};
    if (message && !value.isAnswering && !messages.some(({ id }) => id === message.id))
      messages.push(message);
    chat.messages = messages as M[];
    if (value.error === undefined && chat.error === this.#storedError) chat.clearError();
    // Only a request can set the error of a `Chat`.
    const showsError = value.error !== undefined && !hasFollowed && chat.status === 'ready';
    if (value.isAnswering || showsError) void chat.resumeStream();
  }

  async #loadOlder(): Promise<void> {
    const { before, removalRevision } = this.#shown;
    if (before === undefined) return;
    const page = await this.#ref.ask.older({ before }, callOptions);
    if (before === this.#shown.before && removalRevision === this.#shown.removalRevision)
      this.chat.messages = [...(this.#shown.addOlder(page) as M[]), ...this.chat.messages];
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
