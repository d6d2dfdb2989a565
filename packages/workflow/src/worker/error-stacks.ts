// Provides the stack trace that a stuck run stores with its error. The history stores a step's error without
// its stack, because a run that catches many failures would otherwise fill up with stacks. The node instead
// caches the stacks of recent failures, in case one of them makes its run stuck.

import { causeChain, errorHead, framesOf, stackOf } from '@actor/core/plugin';
import { truncate } from '../history/values.ts';

const cachedFailuresMax = 1_000;
const messageMaxChars = 1_000;
const stackMaxChars = 4_000;

/** Identifies a step by its round's token and its name. */
interface StepName {
  readonly token: string | undefined;
  readonly step: string | undefined;
}

interface ErrorDescription {
  readonly message: string;
  /** The error's name, message and stack frames as one string. */
  readonly text: string;
}

export class ErrorStacks {
  /** The most recent failure of each step, oldest first. */
  readonly #failuresByStep = new Map<
    string,
    { readonly message: string | undefined; readonly stack: string }
  >();

  cacheStack(name: StepName, error: unknown): void {
    const chain = describeCauseChain(error);
    const key = toStepCacheKey(name);
    this.#failuresByStep.delete(key);
    const failure = { message: chain[0]?.message, stack: joinCauses(chain.map(({ text }) => text)) };
    const [oldest = ''] = this.#failuresByStep.set(key, failure).keys();
    if (this.#failuresByStep.size > cachedFailuresMax) this.#failuresByStep.delete(oldest);
  }

  /**
   * Returns the stack traces of an error and its causes. An error that a step threw has lost its stack in the
   * history, so the cached original stack is used for it.
   */
  formatStackWithCauses(name: StepName, error: unknown): string {
    const chain = describeCauseChain(error);
    const texts = chain.map(({ text }) => text);
    // A run whose function has thrown is stuck at no step, so the error may come from any step of the round.
    const isCandidate = (key: string): boolean =>
      name.step === undefined ? key.startsWith(toStepCacheKey(name)) : key === toStepCacheKey(name);
    const [, failure] =
      [...this.#failuresByStep].findLast(
        ([key, { message }]) => isCandidate(key) && chain.some((one) => one.message === message),
      ) ?? [];
    const copy = chain.findIndex(({ message }) => message === failure?.message);
    return joinCauses(failure === undefined || copy < 0 ? texts : [...texts.slice(0, copy), failure.stack]);
  }
}

const toStepCacheKey = ({ token, step }: StepName): string => `${token} ${step ?? ''}`;

const joinCauses = (texts: readonly string[]): string => truncate(texts.join('\nCaused by '), stackMaxChars);

function describeCauseChain(error: unknown): readonly ErrorDescription[] {
  return causeChain(error).map((one) => {
    const head = errorHead(one);
    const message = truncate(head.message, messageMaxChars);
    return {
      message,
      text: [`${head.name}: ${message}`, ...framesOf(stackOf(one), head.message)].join('\n'),
    };
  });
}
