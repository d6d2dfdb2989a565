// A workflow run stores the errors of its steps, and such an error may quote an entity or another run whose `inspect` option hides error
// text. This file removes that text from the console's answers about runs. It checks every string except the run's own data, so it does not
// depend on where the stored format puts errors.

import type { EntityKind } from '../entities/entities.ts';
import { quotedKinds } from './filter.ts';
import { isPlain } from './shown.ts';

/** Resolves whether an entity type has no `inspect` option; undefined if no node has answered for it. Never rejects. */
export type ShowsAll = (kind: string) => Promise<boolean | undefined>;

const dataFields = new Set(['id', 'input', 'inputs', 'result', 'value', '$ref']);
/** How a WORKFLOW_STUCK error quotes the error of another run: `order "7" is stuck at "pay": …`. Its quotes may be escaped as JSON. */
const stuckRun = /(?<![^\s"])([^\s"]{1,200})(?= \\*".{1,1100}?" is stuck)/gs;

export const isWorkflow = ({ actor }: EntityKind): boolean => actor.protocol.methods.has('workflow-status');

/** Returns a copy of the answer without the error text that `inspect` hides. */
export async function hideQuotedErrors(answer: unknown, showsAll: ShowsAll): Promise<unknown> {
  const named = new Set<string>();
  mapErrorTexts(answer, (text) => {
    for (const kind of [...quotedKinds(text), ...quotedWorkflows(text)]) named.add(kind);
    return undefined;
  });
  if (named.size === 0) return answer;
  const lookups = [...named].map(async (kind) => [kind, await showsAll(kind)] as const);
  const shows = new Map(await Promise.all(lookups));
  return mapErrorTexts(answer, (text) => {
    // Any error may say that something "is stuck", so there an unknown name hides nothing.
    const kind =
      quotedKinds(text).find((one) => shows.get(one) !== true) ??
      quotedWorkflows(text).find((one) => shows.get(one) === false);
    if (kind === undefined) return undefined;
    return shows.get(kind) === false
      ? `(hidden by the inspect option of ${kind})`
      : '(hidden: it quotes an entity type whose inspect option is unknown)';
  });
}

const quotedWorkflows = (text: string): readonly string[] =>
  text.includes('" is stuck') ? Array.from(text.matchAll(stuckRun), ([, kind = '']) => kind) : [];

/** @param replace - returns the replacement for a string, or undefined to keep it */
function mapErrorTexts(value: unknown, replace: (text: string) => string | undefined): unknown {
  if (typeof value === 'string') return replace(value) ?? value;
  if (Array.isArray(value)) return value.map((one) => mapErrorTexts(one, replace));
  if (!isPlain(value)) return value;
  const field = (name: string, content: unknown): unknown => {
    if (name !== 'value' || value['is'] !== 'failed' || typeof content !== 'string')
      return dataFields.has(name) ? content : mapErrorTexts(content, replace);
    // A failed step has its error as JSON, with its fields and causes.
    const message = replace(content);
    return message === undefined ? content : JSON.stringify({ ...nameAndCodeOf(content), message });
  };
  return Object.fromEntries(Object.entries(value).map(([name, content]) => [name, field(name, content)]));
}

function nameAndCodeOf(json: string): object {
  try {
    const { name, code } = JSON.parse(json) as Readonly<Record<string, unknown>>;
    return { name, code };
  } catch {
    // The console has truncated it.
    return { name: 'Error' };
  }
}
