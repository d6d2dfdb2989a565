// The stack that a stuck run stores with its error. The history has a step's error without its stack: a run that catches many failures would
// otherwise fill its history with stacks. So the node remembers the stacks of recent failures, for the case that one makes its run stuck.

import { errorHead, isError, stackOf } from '@actor/core/plugin';
import { beginningOf } from '../history/values.ts';

const failuresMax = 1_000;
const causesMax = 4;
const messageMaxChars = 1_000;
const stackMaxChars = 4_000;

/** A step of one round. */
interface StepName {
  readonly token: string | undefined;
  readonly step: string | undefined;
}

interface Described {
  readonly message: string;
  /** The name, the message and the stack frames. */
  readonly text: string;
}

export class ErrorStacks {
  /** The last failure of each step, the oldest first. */
  readonly #failures = new Map<string, { readonly message: string | undefined; readonly stack: string }>();

  remember(name: StepName, error: unknown): void {
    const chain = describeChain(error);
    const key = keyOf(name);
    this.#failures.delete(key);
    const failure = { message: chain[0]?.message, stack: joined(chain.map(({ text }) => text)) };
    const [oldest = ''] = this.#failures.set(key, failure).keys();
    if (this.#failures.size > failuresMax) this.#failures.delete(oldest);
  }

  /** Returns the stack of the error and its causes. Where one of them is the function's copy of the step's error, it has the original stack. */
  stackOf(name: StepName, error: unknown): string {
    const chain = describeChain(error);
    const texts = chain.map(({ text }) => text);
    const failure = this.#failures.get(keyOf(name));
    const copy = chain.findIndex(({ message }) => message === failure?.message);
    return joined(failure === undefined || copy < 0 ? texts : [...texts.slice(0, copy), failure.stack]);
  }
}

const keyOf = ({ token, step }: StepName): string => `${token} ${step ?? ''}`;

const joined = (texts: readonly string[]): string => beginningOf(texts.join('\nCaused by '), stackMaxChars);

function describeChain(error: unknown, causesLeft: number = causesMax): readonly Described[] {
  const head = errorHead(error);
  const message = beginningOf(head.message, messageMaxChars);
  const frames = stackOf(error)
    .split('\n')
    .filter((line) => line.startsWith('    at '));
  const described = { message, text: [`${head.name}: ${message}`, ...frames].join('\n') };
  const cause = causesLeft === 0 ? undefined : causeOf(error);
  return cause === undefined ? [described] : [described, ...describeChain(cause, causesLeft - 1)];
}

export function causeOf(error: unknown): Error | undefined {
  try {
    const cause = isError(error) ? error.cause : undefined;
    return isError(cause) ? cause : undefined;
  } catch {
    // Its `cause` is a getter that throws.
    return undefined;
  }
}
