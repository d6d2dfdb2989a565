// Supplies the `hooks` that an earlier release of `@actor/workflow` omits when it registers a workflow. The
// redaction is frozen at the replies of those releases, so it doesn't follow the one in that package.

import type { Protocol } from '@actor/core';
import { helperTypeOfWorkflow } from '../../primitives/implied-types.ts';
import type { EntityTypeHooks, RedactionContext } from '../context/entity-type-hooks.ts';

/** Returns the hooks unchanged, unless they are those of an earlier release's workflow. */
export function completeEarlierHooks(
  { name, methods }: Protocol,
  hooks: EntityTypeHooks | undefined,
): EntityTypeHooks | undefined {
  if (hooks?.isWorkflow !== undefined || !methods.has('workflow-status')) return hooks;
  return {
    isWorkflow: true,
    isErrorCode: (refusalName) => refusalName.startsWith('WORKFLOW_'),
    helperTypes: [helperTypeOfWorkflow(name).name],
    isFinalFailure: ({ code, details }) => code === 'ACTOR_PAYLOAD_INVALID' && details['method'] === 'run',
    redactConsoleReply: hideQuotedErrors,
    ...hooks,
  };
}

const applicationDataFields = new Set(['id', 'input', 'inputs', 'result', 'value', '$ref']);
/**
 * Matches the workflow name in the message of a WORKFLOW_STUCK error, such as `order` in `order "7" is stuck
 * at "pay": …`. The quotes may be JSON-escaped.
 */
const stuckRunPattern = /(?<![^\s"])([^\s"]{1,200})(?= \\*".{1,1100}?" is stuck)/gs;

/**
 * Returns a copy of a console reply in which each error message that quotes a redacted entity or workflow is
 * replaced by a placeholder.
 */
async function hideQuotedErrors(
  answer: unknown,
  { message, entityTypesQuotedIn, showsAll }: RedactionContext,
): Promise<unknown> {
  // This is the application's own reply to a message that the operator has sent.
  if (message === 'workflow-send') return answer;
  const mentionedTypes = new Set<string>();
  mapErrorTexts(answer, (text) => {
    for (const type of [...entityTypesQuotedIn(text), ...workflowsQuotedIn(text)]) mentionedTypes.add(type);
    return undefined;
  });
  if (mentionedTypes.size === 0) return answer;
  const lookups = [...mentionedTypes].map(async (type) => [type, await showsAll(type)] as const);
  const shows = new Map(await Promise.all(lookups));
  return mapErrorTexts(answer, (text) => {
    // A message of the form `order "7" is stuck` usually names a workflow, but an unrelated error may have
    // the same words. So hide such a message only if the name belongs to a known workflow that hides its data
    // from the console.
    const type =
      entityTypesQuotedIn(text).find((name) => shows.get(name) !== true) ??
      workflowsQuotedIn(text).find((name) => shows.get(name) === false);
    if (type === undefined) return undefined;
    return shows.get(type) === false
      ? `(hidden by the inspect option of ${type})`
      : '(hidden: it quotes an entity type whose inspect option is unknown)';
  });
}

const workflowsQuotedIn = (text: string): readonly string[] =>
  text.includes('" is stuck') ? Array.from(text.matchAll(stuckRunPattern), ([, type = '']) => type) : [];

/**
 * Returns a copy of the value in which strings that may hold error text are replaced.
 * @param replace - returns the replacement for a string, or undefined to keep it
 */
function mapErrorTexts(value: unknown, replace: (text: string) => string | undefined): unknown {
  if (typeof value === 'string') return replace(value) ?? value;
  if (Array.isArray(value)) return value.map((item) => mapErrorTexts(item, replace));
  if (!isPlainObject(value)) return value;
  const field = (name: string, content: unknown): unknown => {
    if (name !== 'value' || value['is'] !== 'failed' || typeof content !== 'string')
      return applicationDataFields.has(name) ? content : mapErrorTexts(content, replace);
    // The `value` of a failed step is its error as JSON, including the error's fields and causes. To redact
    // it, keep only the error's name and code.
    const message = replace(content);
    return message === undefined ? content : JSON.stringify({ ...parseErrorNameAndCode(content), message });
  };
  return Object.fromEntries(Object.entries(value).map(([name, content]) => [name, field(name, content)]));
}

const isPlainObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' &&
  value !== null &&
  [Object.prototype, null].includes(Object.getPrototypeOf(value) as object | null);

function parseErrorNameAndCode(json: string): object {
  try {
    const { name, code } = JSON.parse(json) as Readonly<Record<string, unknown>>;
    return { name, code };
  } catch {
    // The stored error is not valid JSON, because it was truncated for display.
    return { name: 'Error' };
  }
}
