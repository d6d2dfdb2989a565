// The model of a run. It reads a program and the provider's ledger, and returns the ways in which a
// function could have ended that caused exactly those effects and saw only their outcomes. It uses neither
// the engine nor the interpreter. It has no clock, so it allows every order of concurrent statements.
import { hasReturned, mayCancel, type RunRecord } from './ledger.ts';
import { type Block, type Child, isFirstTurn, type Loop, type Statement, statementsOf } from './program.ts';
import { type Step, type Try, turnsOf } from './program.ts';

/**
 * How a statement completes.
 * - `normal`: it ends without an error.
 * - `pending`: the run ends or stops before the statement does.
 * - `cancellation`: it throws the error of `run.cancel()` or of a cancelled child.
 * - `final`: it throws a `FinalError` of the function itself.
 * - `bug`: it throws any other error of the function itself.
 * - the id of an operation: it throws the final failure of that operation.
 */
export type Completion = 'normal' | 'pending' | 'cancellation' | 'final' | 'bug' | `L${string}`;
type Completions = readonly Completion[];

const isThrow = (completion: Completion): boolean => completion !== 'normal' && completion !== 'pending';

/** Returns the completions of the function that agree with the ledger. If there are none, the ledger is wrong. */
export function completionsOf(run: RunRecord): ReadonlySet<Completion> {
  const model = new Model(run);
  const completions = model.block(run.program, '');
  return new Set(completions.length === 0 ? [] : [...completions, ...model.unhandled]);
}

/** Returns true if code older than this version may have started or executed the run. */
export const mayPredate = ({ startReleases, executions }: RunRecord, version: number): boolean =>
  [...startReleases, ...executions.map(({ release }) => release)].some((one) => one.version < version);

/** Each method assumes that the function has reached its statement, and returns the possible completions. */
class Model {
  /** The errors of branches that the function may not have awaited yet. They end the function at once. */
  readonly unhandled: Completion[] = [];
  readonly #run: RunRecord;
  /** The ids of the steps and children that have started. */
  readonly #effects: readonly string[];

  constructor(run: RunRecord) {
    this.#run = run;
    this.#effects = [...run.operations.values()]
      .filter(({ id, key }) => key !== undefined || (run.children.get(id)?.executions.length ?? 0) > 0)
      .map(({ id }) => id);
  }

  block([first, ...rest]: Block, turn: string): Completions {
    if (first === undefined) return ['normal'];
    const completions = [...new Set(this.#statement(first, turn))].flatMap((one) =>
      one === 'normal' ? this.block(rest, turn) : this.#skipping(rest, turn, one),
    );
    return [...new Set(completions)];
  }

  /** Returns the completion if the block, which that completion skips, has no effect in the ledger. */
  #skipping(block: Block, turn: string, completion: Completion): Completions {
    const hasEffect = (one: Statement): boolean =>
      'line' in one && this.#effects.some((id) => `${id}.`.startsWith(`L${one.line}${turn}.`));
    return statementsOf(block).some(hasEffect) ? [] : [completion];
  }

  #statement(statement: Statement, turn: string): Completions {
    switch (statement.kind) {
      case 'step':
        return this.#step(statement, turn);
      case 'child':
        return this.#child(statement, turn);
      case 'sleep':
      case 'receive':
      case 'await':
      case 'again':
        return ['normal', 'pending'];
      case 'cancel':
        return ['cancellation'];
      case 'loop':
        return this.#loop(statement, turn);
      case 'try':
        return this.#try(statement, turn);
      case 'move': {
        const { step, across } = statement;
        return [...this.block([step, ...across], turn), ...this.block([...across, step], turn)];
      }
      case 'race':
        return statement.rivals.flatMap((rival) => this.#statement(rival, turn));
      case 'all':
        return all(
          statement.branches.map((branch) => this.block(branch, turn)),
          statement.isSettled,
        );
      case 'branch': {
        const branch = this.block(statement.branch, turn);
        if (branch.length === 0) return [];
        this.unhandled.push(...branch.filter(isThrow));
        return this.block(statement.meanwhile, turn).flatMap((one) => (one === 'normal' ? branch : one));
      }
    }
  }

  #step({ line, isFirstTurnOnly, change, changedIn }: Step, turn: string): Completions {
    if (isFirstTurnOnly === true && !isFirstTurn(turn)) return ['normal'];
    const id = `L${line}${turn}` as const;
    const call = this.#run.operations.get(id)?.lastCall;
    if (call === undefined && change === 'added' && mayPredate(this.#run, changedIn))
      return ['normal', 'pending'];
    if (call?.outcome === undefined) return ['pending'];
    return [call.outcome === 'result' ? 'normal' : id, 'pending'];
  }

  #child({ line }: Child, turn: string): Completions {
    const child = this.#run.children.get(`L${line}${turn}`);
    const completions: Completion[] = ['pending'];
    if (child === undefined) return completions;
    if (hasReturned(child) && child.end !== 'cancelled') completions.push('normal');
    if ((mayCancel(child, true) || mayCancel(child, false)) && child.end !== 'done')
      completions.push('cancellation');
    return completions;
  }

  #loop(loop: Loop, outer: string): Completions {
    const { form, body } = loop;
    const turns = turnsOf(loop, outer);
    if (form === 'parallel')
      return all(
        turns.map((turn) => this.block(body, turn)),
        false,
      );
    /** @param error - The first error that the loop has collected. */
    const from = ([turn, ...later]: readonly string[], error?: Completion): Completions => {
      if (turn === undefined && (error === undefined || form === 'rethrow')) return [error ?? 'normal'];
      if (turn === undefined) return [form === 'final' ? 'final' : 'bug'];
      return this.block(body, turn).flatMap((one) => {
        if (one === 'normal') return from(later, error);
        if (form !== 'plain' && one !== 'pending' && one !== 'cancellation') return from(later, error ?? one);
        return later.every((next) => this.#skipping(body, next, one).length > 0) ? one : [];
      });
    };
    return from(turns);
  }

  #try({ body, handler, finalizer = [] }: Try, turn: string): Completions {
    const caught = this.block(body, turn).flatMap((one) => {
      if (!isThrow(one)) return this.#skipping(handler?.body ?? [], turn, one);
      const rethrown = handler?.rethrows === false ? 'normal' : one;
      return this.block(handler?.body ?? [], turn).map((end) => (end === 'normal' ? rethrown : end));
    });
    return [...new Set(caught)].flatMap((one) =>
      one === 'pending'
        ? this.#skipping(finalizer, turn, one)
        : this.block(finalizer, turn).map((end) => (end === 'normal' ? one : end)),
    );
  }
}

/** Returns the completions of `Promise.all`. With `isSettled`, it throws only once every branch has ended. */
function all(branches: readonly Completions[], isSettled: boolean): Completions {
  if (branches.some((branch) => branch.length === 0)) return [];
  const mayThrow = !isSettled || branches.every((branch) => branch.some((one) => one !== 'pending'));
  const mayEnd = branches.every((branch) => branch.includes('normal'));
  return branches.flat().filter((one) => (isThrow(one) ? mayThrow : one === 'pending' || mayEnd));
}
