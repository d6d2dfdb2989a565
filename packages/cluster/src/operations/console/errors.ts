// Lists the recent errors of this node's actors for the console. An entity type can hide its data from the
// console with the `inspect` option, and error messages may contain such data. So only an error's name is
// shown if the error comes from such an entity or its child actors, or quotes an error that does.

import { type Failure, isActorError, type NodeId } from '@actor/core';
import { causeChain, messageOf, stackOf } from '@actor/core/plugin';
import { readEntityAddress } from '../../entity-engine/context/entity-address.ts';
import { errorName, mayShowErrorText } from './inspect-filter.ts';
import type { ConsoleRequest, ShownError } from './questions.ts';

export const listedErrorsMax = 200;
const errorTextMaxChars = 500;
const stackMaxChars = 3_000;

/**
 * Returns the recent errors that match the request. The text of an error is included only if `node.showsAll`
 * returns true for every entity type that the error involves.
 */
export function listErrors(
  failures: readonly Failure[],
  { kind, id }: ConsoleRequest<'errors'>,
  node: { readonly nodeId: NodeId; readonly showsAll: (type: string) => boolean },
): readonly ShownError[] {
  const { nodeId, showsAll } = node;
  const entityAt = (address: unknown) =>
    typeof address === 'string' ? readEntityAddress(address) : undefined;
  const matching = failures.filter((failure) => {
    const name = entityAt(failure.entity);
    return kind === undefined || (name?.type === kind && (id ?? name.id) === name.id);
  });
  return matching.slice(0, listedErrorsMax).map(({ protocol, message, actor, entity, atMs, error }) => {
    const summary = { nodeId, protocol, message, actor, atMs, name: errorName(error) };
    const chain = causeChain(error);
    const sources = [entity, ...chain.map((cause) => isActorError(cause) && cause.details['actor'])];
    if (!sources.flatMap((source) => entityAt(source) ?? []).every((name) => showsAll(name.type)))
      return summary;
    const [text, stack] = [messageOf(error), chain.map(stackOf).join('\nCaused by ')];
    if (!mayShowErrorText(`${text}\n${stack}`, showsAll)) return summary;
    return { ...summary, text: text.slice(0, errorTextMaxChars), stack: stack.slice(0, stackMaxChars) };
  });
}
