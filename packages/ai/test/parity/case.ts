// A case of the table that compares `chat()` with the plain SDK: a provider's script, a server's code and a user's actions.
import type { Chat } from '@ai-sdk/react';
import {
  type ChatInit,
  convertToModelMessages,
  type LanguageModel,
  stepCountIs,
  streamText,
  type ToolSet,
  type UIMessage,
} from 'ai';
import type { Answer, ModelStepOptions, ToolStepOptions } from '../../src/index.ts';
import type { Prompt, ProviderName } from '../providers/mock-provider.ts';
import type { Reply } from '../providers/wire-formats.ts';

/** What the server's code gets. With the plain SDK, the wrappers return their argument. */
export interface Server {
  readonly messages: UIMessage[];
  readonly body: unknown;
  readonly model: (options?: ModelStepOptions) => LanguageModel;
  readonly tools: <T extends ToolSet>(tools: T, options?: ToolStepOptions) => T;
  /** The wrappers of a sub-agent, whose calls the page doesn't see. */
  readonly hidden: { readonly model: (name: string) => LanguageModel; readonly tools: Server['tools'] };
  /** Records an effect once for each idempotency key, and takes a moment. */
  readonly effect: (call: { toolCallId: string }, what: string) => Promise<void>;
  /** Waits until the page has called `signal` with this name. */
  readonly waitFor: (name: string) => Promise<void>;
}

export interface Page {
  readonly open: (init?: ChatInit<UIMessage>) => Chat<UIMessage>;
  readonly until: (isReached: () => unknown) => Promise<void>;
  /** Records a value, which must be the same on both sides. */
  readonly note: (value: unknown) => void;
  /** Tells the server's code and the provider's script that something has happened. */
  readonly signal: (name: string) => void;
}

export interface Outcome {
  readonly messages: UIMessage[];
  readonly status: string;
  readonly error: string | undefined;
  readonly notes: unknown[];
  /** The distinct requests that the provider has received. */
  readonly requests: unknown[];
  readonly effects: string[];
}

export interface Case {
  readonly name: string;
  /** The providers that have the feature. By default, all do. */
  readonly providers?: readonly ProviderName[];
  readonly reply: (prompt: Prompt, signals: ReadonlySet<string>) => Reply;
  /** By default, one `streamText` without tools. */
  readonly answer?: (server: Server) => Answer | Promise<Answer>;
  /** Uses the page, and returns the tab to compare. */
  readonly use: (page: Page) => Promise<Chat<UIMessage>>;
  /** The {@link outline} of the plain SDK's messages, which proves that the case does what its name says. */
  readonly shows: readonly string[];
  /** For an intended difference, which the guide lists: asserts it, and returns the fields that `chat()` has instead. */
  readonly differs?: (plain: Outcome, durable: Outcome) => Partial<Outcome>;
  /** Like `differs`, for a difference that only some crashes cause. */
  readonly differsAfterCrash?: Case['differs'];
}

type StreamOptions = Partial<Omit<Parameters<typeof streamText<ToolSet>>[0], 'prompt' | 'messages'>>;

export const stream = async ({ model, messages }: Server, options: StreamOptions = {}) =>
  streamText<ToolSet>({
    model: model(),
    messages: await convertToModelMessages(messages),
    stopWhen: stepCountIs(5),
    onError() {},
    ...options,
  });

/** Returns a `use` that sends each text after the previous answer has ended. */
export const ask =
  (...texts: string[]): Case['use'] =>
  async ({ open }) => {
    const tab = open();
    for (const text of texts) await tab.sendMessage({ text });
    return tab;
  };

/** Returns a message's texts, and the type and state of its other parts. */
export const outline = (message: UIMessage | undefined): string =>
  (message?.parts ?? [])
    .filter(({ type }) => type !== 'step-start' && type !== 'custom')
    .map((part) =>
      part.type === 'text' ? part.text : 'toolCallId' in part ? `${part.type} ${part.state}` : part.type,
    )
    .join(' | ');

/**
 * The text of an interrupted response is marked as done. Its other parts, such as Anthropic's marker of a message's
 * start, are dropped.
 */
export const interruptedText: NonNullable<Case['differs']> = ({ messages }) => ({
  messages: messages.map((message) => ({
    ...message,
    parts: message.parts.flatMap((part, index): UIMessage['parts'] => {
      const isCut = (one?: typeof part) => one?.type === 'text' && one.state === 'streaming';
      if (part.type === 'custom' && isCut(message.parts[index + 1])) return [];
      return [part.type === 'text' && isCut(part) ? { ...part, state: 'done' } : part];
    }),
  })),
});

/** Waits until the last answer has ended with this text. */
export const untilEnd = ({ until }: Page, tab: Chat<UIMessage>, text: string): Promise<void> =>
  until(() => tab.status === 'error' || (tab.status === 'ready' && outline(tab.lastMessage).endsWith(text)));
