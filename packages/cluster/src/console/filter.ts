// What the option `inspect` of a kind lets people see. Every value of the program on its way to the console passes here, but the answer to
// a call. Where a kind has the option, a state is what it returns, and of all else there are only names.

import { ActorError, isActorError, type Message } from '@actor/core';
import { errorHead, messageOf } from '@actor/core/plugin';
import type { EntityKind } from '../entities/entities.ts';
import type { Shown, ShownMessage, ShownState } from './questions.ts';
import { hidden, shown } from './shown.ts';

const stateMaxChars = 200_000;
const payloadMaxChars = 2_000;

export class Filter {
  readonly #inspect: Exclude<EntityKind['inspect'], false>;
  readonly #copyOf: (state: unknown) => unknown;

  /**
   * @param copyOf - `inspect` may change what it gets
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID for a kind that shows nothing.
   */
  constructor({ name, inspect }: EntityKind, copyOf: (state: unknown) => unknown) {
    if (inspect === false) {
      const why = `The program keeps "${name}" out of the console, by "inspect: false".`;
      throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'inspect' } });
    }
    this.#inspect = inspect;
    this.#copyOf = copyOf;
  }

  get showsAll(): boolean {
    return this.#inspect === undefined;
  }

  /** Never throws. @param read - gives the state */
  state(read: () => unknown, maxChars: number = stateMaxChars): ShownState {
    const inspect = this.#inspect;
    try {
      const state = read();
      const told = inspect === undefined || state === undefined ? state : inspect(this.#copyOf(state));
      if (told instanceof Promise) told.catch(() => {});
      return { state: shown(told, maxChars) };
    } catch (error) {
      return { why: `The state can't be shown: ${this.error(error)}` };
    }
  }

  value(value: unknown): Shown {
    return this.showsAll ? shown(value, payloadMaxChars) : hidden;
  }

  message({ name, payload }: Message): ShownMessage {
    return payload === undefined ? { name } : { name, payload: this.value(payload) };
  }

  error(error: unknown): string {
    return this.showsAll ? messageOf(error) : errorName(error);
  }
}

export const errorName = (error: unknown): string =>
  isActorError(error) ? error.code : errorHead(error).name.slice(0, 100);

/**
 * Whether the text of an error names no entity whose kind keeps something back. What an entity has thrown reaches others behind its address,
 * and stays there when causes are dropped on the way.
 */
export const mayQuote = (text: string, showsAll: (kind: string) => boolean): boolean =>
  quotedKinds(text).every((kind) => showsAll(kind));

/** Returns the types of the entities whose addresses occur in the text. */
export const quotedKinds = (text: string): readonly string[] =>
  Array.from(text.matchAll(/entity:\/\/([^/\s]+)\//g), ([, kind = '']) => kind);
