// Decides whether a step is in the `finally` block around a step that has failed.
//
// Suppose that "ship" fails, "release" runs next, and the run is then retried. If "release" is the cleanup in
// a `finally` block, its recorded result can be reused. If it belongs to the next iteration of a loop,
// reusing the result would give it to the wrong iteration. The history is the same in both cases, so this
// file reads the source code. If the source is missing or unclear, the step counts as outside the block.

import { getWorkflowSourceCode } from '../contract/args.ts';
import type { Workflow } from '../contract/workflow.ts';
import { isOutsideNodeInternals, isSameFunction } from './call-sites.ts';
import { readSourceBeforeCallSite } from './script-source.ts';

type Stack = readonly NodeJS.CallSite[];

/**
 * Matches a comment, a string or a regular expression in source code. Template literals are handled
 * separately, because they can nest.
 */
const literalPattern =
  /\/\/.*|\/\*[^]*?\*\/|'(?:\\[^]|[^'\\\n])*'|"(?:\\[^]|[^"\\\n])*"|(?<=(?:[(,=:[!&|?{;>]|\breturn)\s*)\/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n[])+\//y;
/**
 * Matches a piece of text in a template literal. The piece starts at a backtick or after a
 * `${…}`, and ends at a backtick or the next `${`.
 */
const templateTextPattern = /[`}](?:\\[^]|\$(?!\{)|[^`\\$])*(?:`|\$\{)/y;
const loopPattern = /\b(?:for|while|do)\b/;
const branchPattern = /\b(?:if|switch|for|while|do|catch)\b|\?|&&|\|\|/;

/** The call stacks of a failed step and of a step that the workflow function requested after it. */
export interface StepCallStacks {
  /** The stack of the step that may be in a `finally` block. */
  readonly step: Stack;
  /** The stack of the failed step. */
  readonly failed: Stack;
}

/** A `try` statement whose `finally` block is running. */
interface TryStatement {
  /** The stack frame that is in the `finally` block. */
  readonly frame: NodeJS.CallSite;
  /** The code from `try` up to the frame's position. */
  readonly code: string;
  /** The index of `finally` in `code`. */
  readonly finallyAt: number;
}

/**
 * Returns true if `calls.step` is in the `finally` block of a `try` statement that contains the failed step,
 * and both come from the same execution of that statement.
 *
 * The block must call `run.step` directly. An indirect call such as `finally { await cleanup()
 * }` doesn't count, because `cleanup` may be a different function after the retry.
 */
export function isStepInFinallyBlock(calls: StepCallStacks, workflow: Workflow): boolean {
  const [, frame, ...callers] = calls.step.filter(isOutsideNodeInternals);
  if (frame === undefined || frame.isAsync() || isCalledThroughBuiltin(frame, calls.step)) return false;
  const statement = enclosingFinallyStatements(frame, workflow).find((one) =>
    isInTryBlock(calls.failed, one),
  );
  if (statement === undefined) return false;
  // When an async function resumes after an `await`, all its callers appear as async frames in the stack
  // trace. A synchronous caller means that something else drives the function, such as a generator runner.
  // The real callers are then unknown, so the answer is no.
  if (callers[0]?.isAsync() === false) return false;
  if (!callers.every((caller) => isAtSameAwait(caller, calls.failed, workflow))) return false;
  const block = statement.code.slice(statement.finallyAt);
  if (loopPattern.test(block)) return false;
  // Consider `finally { if (ok) await run.step(…) }` inside a loop. The failed iteration may have skipped the
  // step, in which case the recorded step belongs to a later iteration. So accept a
  // `finally` block with a condition only if its `try` statement can't run twice.
  return !branchPattern.test(block) || isTryExecutedOnlyOnce(statement, workflow);
}

/**
 * Returns true if the `try` statement can run only once: it is directly in the workflow function, and no loop
 * starts before it.
 */
function isTryExecutedOnlyOnce({ frame, code }: TryStatement, workflow: Workflow): boolean {
  const source = readSourceBeforeCallSite(frame, workflow);
  if (source === undefined || !getWorkflowSourceCode(workflow).startsWith(source)) return false;
  return !loopPattern.test(readCodeBeforeFrame(frame, workflow)?.slice(0, -code.length) ?? '');
}

/**
 * Returns true if the function in `frame` requested the step through a built-in function, as in
 * `items.map(…)`. The step is then conditional, because the built-in may never call its callback.
 */
const isCalledThroughBuiltin = (frame: NodeJS.CallSite, stack: Stack): boolean =>
  !stack.slice(0, stack.indexOf(frame)).every(isOutsideNodeInternals);

/** Returns true if a suspended caller is still at the same `await` as when the failed step was requested. */
function isAtSameAwait(caller: NodeJS.CallSite, failed: Stack, workflow: Workflow): boolean {
  const before = failed.findLast((one) => isSameFunction(one, caller));
  if (before === undefined || before.getPosition() === caller.getPosition()) return true;
  const awaitsBefore = (frame: NodeJS.CallSite): number =>
    readCodeBeforeFrame(frame, workflow)?.split(/\bawait\b/).length ?? NaN;
  // Check that both stack frames are at the same `await`, by counting the `await` keywords before each
  // position. In `await f()`, a synchronous frame points at `f`, and an async frame points at `await`. So the
  // synchronous frame has exactly one more `await` before it.
  return !before.isAsync() && awaitsBefore(before) === awaitsBefore(caller) + 1;
}

/** Returns true if a frame of the stack is in the statement's `try` or `catch` block. */
const isInTryBlock = (stack: Stack, { frame, code, finallyAt }: TryStatement): boolean =>
  stack.some((other) => {
    const index = code.length - (frame.getPosition() - other.getPosition());
    return isSameFunction(other, frame) && index > 0 && index < finallyAt;
  });

/** Returns the `try` statements whose `finally` blocks contain the frame's position. */
function enclosingFinallyStatements(frame: NodeJS.CallSite, workflow: Workflow): readonly TryStatement[] {
  const code = readCodeBeforeFrame(frame, workflow) ?? '';
  const open: { readonly at: number; readonly tryAt: number | undefined }[] = [];
  /** The position of the last `try` at each depth of braces. */
  const tries: number[] = [];
  for (const { 0: token, index: at } of code.matchAll(/\b(?:try|finally)\s*\{|[{}]/g)) {
    if (token.startsWith('try')) tries[open.length] = at;
    if (token === '}') open.pop();
    else open.push({ at, tryAt: token.startsWith('finally') ? tries[open.length] : undefined });
  }
  return open.flatMap(({ at, tryAt }) =>
    tryAt === undefined ? [] : [{ frame, code: code.slice(tryAt), finallyAt: at - tryAt }],
  );
}

/** Returns the source of the frame's function up to the frame's position, with comments and literals replaced by spaces. */
function readCodeBeforeFrame(frame: NodeJS.CallSite, workflow: Workflow): string | undefined {
  const source = readSourceBeforeCallSite(frame, workflow);
  if (source === undefined) return undefined;
  const isSubstitution: boolean[] = [];
  let code = '';
  while (code.length < source.length) {
    const char = source.charAt(code.length);
    const isTemplate = char === '`' || (char === '}' && isSubstitution.pop() === true);
    const pattern = isTemplate ? templateTextPattern : literalPattern;
    pattern.lastIndex = code.length;
    const text = /[`'"/}]/.test(char) ? pattern.exec(source)?.[0] : undefined;
    if (text === undefined && (isTemplate || char === "'" || char === '"')) return undefined;
    if (char === '{' || (isTemplate && text?.endsWith('{') === true)) isSubstitution.push(isTemplate);
    code += text === undefined ? char : ' '.repeat(text.length);
  }
  return code;
}
