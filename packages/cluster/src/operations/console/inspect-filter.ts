// Redacts entity data for the console. An entity type can set the option `inspect` to a function that
// receives a state and returns the part that operators may see. The console then shows that return value
// instead of the state, and only the names of messages, events and errors. The reply to an operator's own
// call is not redacted.

import { ActorError, isActorError, type Message } from '@actor/core';
import { errorHead, messageOf } from '@actor/core/plugin';
import type { Shown, ShownMessage, ShownState } from './questions.ts';
import { hiddenMarker, toDisplayJson } from './display-json.ts';
import type { EntityTypeConfig } from '../../entity-engine/context/entity-options.ts';

const stateMaxChars = 200_000;
export const payloadMaxChars = 2_000;

export class InspectFilter {
  readonly #redactState: Exclude<EntityTypeConfig['inspect'], false>;
  readonly #copyState: (state: unknown) => unknown;

  /**
   * Creates the filter for one entity type.
   * @param copyOf - copies a state, because the application's `inspect` function may modify its argument
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the entity type has `inspect: false`.
   */
  constructor({ name, inspect }: EntityTypeConfig, copyOf: (state: unknown) => unknown) {
    if (inspect === false) throw hiddenTypeError(name);
    this.#redactState = inspect;
    this.#copyState = copyOf;
  }

  get isUnredacted(): boolean {
    return this.#redactState === undefined;
  }

  /**
   * Returns the visible part of a state, or the reason why it can't be shown. Never throws.
   * @param read - returns the state
   */
  showState(read: () => unknown, maxChars: number = stateMaxChars): ShownState {
    const inspect = this.#redactState;
    try {
      const state = read();
      const visibleState =
        inspect === undefined || state === undefined ? state : inspect(this.#copyState(state));
      if (visibleState instanceof Promise) visibleState.catch(() => {});
      return { state: toDisplayJson(visibleState, maxChars) };
    } catch (error) {
      return { why: `The state can't be shown: ${this.showError(error)}` };
    }
  }

  showValue(value: unknown): Shown {
    return this.isUnredacted ? toDisplayJson(value, payloadMaxChars) : hiddenMarker;
  }

  showMessage({ name, payload }: Message): ShownMessage {
    return payload === undefined ? { name } : { name, payload: this.showValue(payload) };
  }

  showError(error: unknown): string {
    return this.isUnredacted ? messageOf(error) : errorName(error);
  }
}

export function hiddenTypeError(type: string): ActorError {
  const why = `The entity type "${type}" is hidden from the console because it has "inspect: false".`;
  return new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'inspect' } });
}

export const errorName = (error: unknown): string =>
  isActorError(error) ? error.code : errorHead(error).name.slice(0, 100);

/**
 * Returns true if the console may show an error message. It may not if the message contains the address of an
 * entity whose type redacts its data with the `inspect` option. Checking addresses is enough, because an
 * entity's errors reach its callers prefixed with its address.
 */
export const mayShowErrorText = (text: string, showsAll: (type: string) => boolean): boolean =>
  entityTypesQuotedIn(text).every((type) => showsAll(type));

/** Returns the types of the entities whose addresses occur in the text. */
export const entityTypesQuotedIn = (text: string): readonly string[] =>
  Array.from(text.matchAll(/entity:\/\/([^/\s]+)\//g), ([, type = '']) => type);
