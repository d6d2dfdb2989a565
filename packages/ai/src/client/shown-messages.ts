// Remembers which stored messages a page has shown. A request is the difference between them and the page's own
// messages, so it never names a message that the page hasn't seen.

import type { UIMessage } from 'ai';
import { type ChatRequest, responsesIn, type Transcript, withResponses } from '../transcript.ts';

const contentOf = ({ parts }: UIMessage): string =>
  JSON.stringify(
    parts.flatMap((part) => (part.type === 'text' ? part.text : part.type === 'file' ? part.url : [])),
  );
const idsOf = (messages: readonly UIMessage[]) => new Set(messages.map(({ id }) => id));

export class ShownMessages {
  /** The cursor of the messages before those that the page has. */
  before: number | undefined;
  removalRevision: number | undefined;
  #shown: UIMessage[] = [];
  /** The ids of the page's messages that no request includes: its initial ones, and those that were refused. */
  readonly #localIds: Set<string>;
  /** The JSON of each stored message that is no answer. A page may change the object itself. */
  readonly #storedJson = new WeakMap<UIMessage, string>();

  constructor(initial: readonly UIMessage[] = []) {
    this.#localIds = idsOf(initial);
  }

  /** Returns the page's messages for a new transcript, with the removals and responses that it hasn't sent yet. */
  withTranscript(transcript: Transcript, local: readonly UIMessage[]): UIMessage[] {
    const copies = new Map(local.map((message) => [message.id, message]));
    const removed = idsOf(this.#shown.filter(({ id }) => !copies.has(id)));
    return this.reset(transcript)
      .filter(({ id }) => !removed.has(id))
      .map((message) => {
        const responses = responsesIn(copies.get(message.id), message);
        const ids = responses.map(({ toolCallId }) => toolCallId);
        return withResponses(message, responses, ids);
      });
  }

  /** Returns the stored messages. Those that are no longer among the newest stay, unless some may have been removed. */
  reset({ messages, before, removalRevision }: Transcript): UIMessage[] {
    const index = this.#shown.findIndex(({ id }) => id === messages[0]?.id);
    const keepsOlder = index > 0 && before !== undefined && removalRevision === this.removalRevision;
    this.#remember(messages);
    this.#shown = [...(keepsOlder ? this.#shown.slice(0, index) : []), ...messages];
    this.removalRevision = removalRevision;
    if (!keepsOlder) this.before = before;
    return [...this.#shown];
  }

  /** Returns the messages of a page of older ones that are new to this page. */
  addOlder({ messages, before }: { messages: UIMessage[]; before: number | undefined }): UIMessage[] {
    const known = idsOf(this.#shown);
    const added = messages.filter(({ id }) => !known.has(id));
    this.#remember(added);
    [this.#shown, this.before] = [[...added, ...this.#shown], before];
    return added;
  }

  #remember(messages: readonly UIMessage[]): void {
    for (const one of messages)
      if (one.role !== 'assistant' && !this.#storedJson.has(one))
        this.#storedJson.set(one, JSON.stringify(one));
  }

  /** Returns true if the server has this message, so that a request only has to name it. */
  #isStored(message: UIMessage): boolean {
    const shown = this.#shown.findLast(({ id }) => id === message.id);
    return shown !== undefined && this.#storedJson.get(shown) === JSON.stringify(message);
  }

  /** Records the page's copy of an answer that it has followed. */
  addAnswer(answer: UIMessage): void {
    this.#shown = [...this.#shown.filter(({ id }) => id !== answer.id), answer];
  }

  /** Leaves a message out of later requests, unless it is stored or is their last one. */
  addLocal(id: string): void {
    this.#localIds.add(id);
  }

  /** Records that the server has not stored an answer after all. */
  removeAnswer(id: string): void {
    this.addLocal(id);
    this.#shown = this.#shown.filter((message) => message.id !== id);
  }

  /**
   * Returns the request that turns the stored messages into the page's, and a function to call if it is accepted.
   * @throws if the page has made a change that only the application may make.
   */
  requestFor(
    local: readonly UIMessage[],
    stored: readonly UIMessage[],
  ): { request: ChatRequest; accept: () => void } {
    const indexes = new Map(this.#shown.map(({ id }, index) => [id, index]));
    const newest = local.at(-1);
    const message = newest && newest.role !== 'assistant' && !this.#isStored(newest) ? newest : undefined;
    const others = local
      .slice(0, message && -1)
      .filter(({ id }) => indexes.has(id) || !this.#localIds.has(id));
    const kept = others.slice(0, others.findLastIndex(({ id }) => indexes.has(id)) + 1);
    const unsent = others.slice(kept.length);
    const end = (message && indexes.get(message.id)) ?? this.#shown.length;
    const removed: [string, string][] = [];
    let next = 0;
    const removeUntil = (index: number): void => {
      const [first, last] = [this.#shown[next], this.#shown[index - 1]];
      if (index > next && first && last) removed.push([first.id, last.id]);
      next = index + 1;
    };
    for (const one of kept) {
      const index = indexes.get(one.id) ?? -1;
      const shown = index >= next && index < end ? this.#shown[index] : undefined;
      if (shown === undefined || contentOf(shown) !== contentOf(one))
        throw new Error("Stored messages can't be changed or reordered. Remove one, or send it again.");
      removeUntil(index);
    }
    removeUntil(end);
    if (unsent.some(({ role }) => role !== 'user'))
      throw new Error("A page can add only its user's messages.");
    if (kept.length === 0 && end === this.#shown.length && end > 0 && this.before !== undefined)
      throw new Error('This chat has older messages. Load them before you remove all, or delete the chat.');
    // The range tells the server that the replaced message exists, so that it also searches the older ones.
    if (message && end < this.#shown.length) removed.push([message.id, message.id]);

    const last = kept.at(-1);
    const responses = responsesIn(
      last,
      stored.findLast(({ id }) => id === last?.id),
    );
    const added = message ? [...unsent, message] : unsent;
    return {
      request: { message: added.at(-1), unsent: added.slice(0, -1), responses, removed },
      accept: () => void (this.#shown = [...kept, ...added]),
    };
  }
}
