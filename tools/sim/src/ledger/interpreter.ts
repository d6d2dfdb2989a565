// The workflow function of the simulation. It interprets the program of its run, and records its requests and
// results in the ledger. It is deterministic: it depends only on the program and on the values that `run`
// returns.
import { ask, protocol, tell } from '@actor/core';
import { errorHead, pause } from '@actor/core/plugin';
import type { SimulatedRuntime } from '@actor/core/testkit';
import type {
  Reads,
  RetryOptions,
  Run,
  RunStepContext,
  RunUndoContext,
  StepContext,
  StepOptions,
  UndoContext,
  Workflow,
} from '@actor/workflow';
import { type Engine, strict } from './engine.ts';
import { type Bank, type Execution, type Ledger, type Operation, type RunRecord } from './ledger.ts';
import {
  type Block,
  type Child,
  hasCredits,
  isCall,
  isFirstTurn,
  limit,
  type Loop,
  type Move,
  type Receive,
  type Release,
} from './program.ts';
import { racesMax, retriesOf, slowTimeoutMs, type Statement, statementsOf } from './program.ts';
import { type Step, type Try, turnsOf } from './program.ts';
import { declinedCode, injected, loopErrors, type Provider, receiptOf, recoveryMs } from './provider.ts';
import { checkCredits, creditAfter, meetRefusals, type Payer, tip } from './purse.ts';
import type { RepeatCheck, Worker } from './repeat-check.ts';
import { Teller } from './teller.ts';

/** The state that one round passes to the next. */
interface Carried extends Pick<Execution, 'results' | 'messages' | 'tips'> {
  readonly asked: readonly string[];
}

/**
 * The protocol of the simulated workflow. The input is the run's path in the ledger, followed by any number
 * of spaces or, in the second round, by a line with `Carried` as JSON.
 */
export const Payment = protocol('payment', {
  run: ask<string, string>(),
  note: tell<{ id: string }>(),
  price: ask<{ id: string; replyBytes: number }, string>(),
});
export type Messages = (typeof Payment)['messages'];

type Received =
  | { readonly name: 'note'; readonly payload: { id: string } }
  | {
      readonly name: 'price';
      readonly payload: { id: string; replyBytes: number };
      reply(text: string): void;
    };

export const storeKeyOf = ({ id, path }: RunRecord): string => `${Payment.name}/${id ?? path}`;

export const replyTo = (id: string, replyBytes: number): string => id.padEnd(replyBytes);

export interface Environment {
  readonly engine: Engine;
  readonly ledger: Ledger;
  readonly provider: Provider;
  readonly runtime: SimulatedRuntime;
  readonly worker: Worker;
  readonly repeats: RepeatCheck;
  /** Called when the body of a step starts, with the time that it will take. */
  readonly onStep: (run: RunRecord, stepMs: number) => void;
  readonly release: Release;
  /** True if each round begins and ends with reads of the tellers. */
  readonly hasReads: boolean;
}

export function paymentWorkflow(
  environment: Environment,
  deadlineMs: number | undefined,
): Workflow<Messages> {
  environment.ledger.hasReleasedWorker ||= environment.engine.isReleased;
  return environment.engine.workflow.workflow(
    Payment,
    (run, input) => new Interpreter(environment, run, input).execute(),
    {
      version: environment.release.version,
      ...strict,
      deadlineMs,
    },
  );
}

const tellerOf = ({ line }: Step): string => String(line % 3);

const retryOptionsOf = (step: Step): RetryOptions => ({
  max: retriesOf(step),
  minMs: step.retryMs,
  when: step.finality === 'when' ? (error) => errorHead(error).code !== declinedCode : undefined,
  exhausted: step.finality === 'exhausted' ? 'throw' : undefined,
});

/**
 * Interprets the program of one run. `turn` is the suffix that the enclosing loops add to the id of an
 * operation, such as `.0.2`.
 */
class Interpreter {
  readonly #environment: Environment;
  readonly #ledger: Ledger;
  readonly #run: Run<Messages>;
  readonly #record: RunRecord;
  readonly #execution: Execution;
  readonly #isSecondRound: boolean;
  /** The cancellations, which end the run unless the function catches them. */
  readonly #cancellations = new Set<unknown>();
  /** The final failures, which also cancel the run unless the function catches them. */
  readonly #finalFailures = new Set<unknown>();
  #versionAtStart = 1;
  #rate: number | undefined;
  /** The calls of this round whose results the function has received. */
  readonly #charges: { readonly teller: string; readonly receipt: string }[] = [];

  constructor(environment: Environment, run: Run<Messages>, input: string) {
    const { ledger, release } = environment;
    const [path = '', json] = input.trimEnd().split('\n');
    const carried = json === undefined ? undefined : (JSON.parse(json) as Carried);
    const record = ledger.runs.get(path);
    if (record === undefined) throw new Error(`The ledger has no run ${path}.`);
    this.#environment = environment;
    this.#ledger = ledger;
    this.#run = run;
    this.#record = record;
    this.#isSecondRound = carried !== undefined;
    for (const operation of (carried?.asked ?? []).flatMap((id) => record.operations.get(id) ?? []))
      operation.isFinal = true;
    this.#execution = {
      release,
      results: [],
      messages: [],
      emptyWaits: [],
      ...carried,
      asked: new Set(carried?.asked),
    };
  }

  async execute(): Promise<string> {
    const [ledger, record, execution] = [this.#ledger, this.#record, this.#execution];
    const { runtime, release } = this.#environment;
    record.hasMetOldCode ||= release.version < ledger.newestVersion;
    if (record.executions.push(execution) > 1) ledger.count('replays');
    ledger.note(record, `the function starts on ${runtime.node}, version ${release.version}`);
    if ((record.id ??= this.#run.id) !== this.#run.id)
      ledger.violate('key', record, `The run executed under two ids: ${record.id} and ${this.#run.id}.`);
    const { program } = record;
    const againAt = program.findIndex(({ kind }) => kind === 'again');
    const block = this.#isSecondRound ? program.slice(againAt + 1) : program;
    const usesCache = (one: Statement): boolean =>
      one.kind === 'step' && one.usesCachedVersion && this.#hasChangeOf(one);
    if (statementsOf(block).some(usesCache)) this.#versionAtStart = this.#run.version;
    if (this.#environment.hasReads) this.#rate = await this.#readerOf('0').rate(undefined, { name: 'rate' });
    await this.#uncaught(block, '');
    if (this.#environment.hasReads) await this.#checkLastCharge();
    execution.result = `${record.path} ${execution.results.join(' ')}`;
    this.#ledger.note(this.#record, 'the function returns');
    return execution.result;
  }

  #readerOf(teller: string): Reads<(typeof Teller)['messages']> {
    this.#ledger.count('reads of views');
    return this.#run.entities(Teller).get(teller).read;
  }

  async #checkLastCharge(): Promise<void> {
    const { teller, receipt } = this.#charges.at(-1) ?? {};
    if (teller === undefined || receipt === undefined) return;
    if (!(await this.#readerOf(teller).isCharged(receipt, { name: 'check' })))
      this.#ledger.violate('result', this.#record, `A read has missed the run's own charge ${receipt}.`);
  }

  /** Runs a block whose error reaches the engine: the whole function, or a branch that nothing awaits yet. */
  async #uncaught(block: Block, turn: string): Promise<void> {
    try {
      await this.#block(block, turn);
    } catch (error) {
      if (this.#finalFailures.has(error) || this.#cancellations.has(error)) this.#record.cancels.add(true);
      this.#ledger.note(this.#record, `the function or a branch throws: ${errorHead(error).message}`);
      throw error;
    }
  }

  async #block(block: Block, turn: string): Promise<void> {
    for (const statement of block) await this.#statement(statement, turn);
  }

  async #statement(statement: Statement, turn: string): Promise<unknown> {
    switch (statement.kind) {
      case 'step':
        return this.#step(statement, turn);
      case 'child':
        return this.#child(statement, turn);
      case 'sleep':
        return this.#run.sleep(`sleep ${statement.line}`, statement.ms);
      case 'receive':
        return this.#receive(statement, turn);
      case 'await':
        return pause(this.#environment.runtime, statement.ms);
      case 'loop':
        return this.#loop(statement, turn);
      case 'try':
        return this.#try(statement, turn);
      case 'move':
        return this.#move(statement, turn);
      case 'race':
        return Promise.race(statement.rivals.map((rival) => this.#statement(rival, turn)));
      case 'all': {
        const branches = statement.branches.map((branch) => this.#block(branch, turn));
        if (statement.isSettled) await Promise.allSettled(branches);
        return Promise.all(branches);
      }
      case 'branch': {
        const branch = this.#uncaught(statement.branch, turn);
        await this.#block(statement.meanwhile, turn);
        return branch;
      }
      case 'again': {
        const { asked, results, messages, tips } = this.#execution;
        const carried: Carried = { asked: [...asked], results, messages, tips };
        this.#ledger.count('rounds ended');
        return this.#run.again(`${this.#record.path}\n${JSON.stringify(carried)}`);
      }
      case 'cancel':
        throw this.#cancellation(this.#run.cancel(`${injected} the function gives up`));
    }
  }

  async #move({ step, across, to }: Move, turn: string): Promise<void> {
    const hasChange = this.#environment.release.version >= step.changedIn;
    const isAt = (side: Move['to']): boolean =>
      (hasChange && this.#run.since(step.changedIn)) === (side === to);
    if (hasChange) this.#ledger.count(`moved steps on the ${isAt(to) ? 'new' : 'old'} path`);
    if (isAt('before')) await this.#step(step, turn);
    await this.#block(across, turn);
    if (isAt('after')) await this.#step(step, turn);
  }

  async #loop(loop: Loop, outer: string): Promise<unknown> {
    const { form, body } = loop;
    const all = turnsOf(loop, outer);
    if (form === 'parallel') return Promise.all(all.map((turn) => this.#block(body, turn)));
    const errors: unknown[] = [];
    for (const turn of all) {
      try {
        await this.#block(body, turn);
      } catch (error) {
        if (form === 'plain' || this.#cancellations.has(error)) throw error;
        errors.push(error);
      }
    }
    if (errors.length === 0) return undefined;
    if (form === 'rethrow') throw errors[0];
    if (form === 'collect') throw new AggregateError(errors, loopErrors.bug);
    const error = new this.#environment.engine.workflow.FinalError(loopErrors.final, { cause: errors[0] });
    this.#finalFailures.add(error);
    throw error;
  }

  async #try({ body, handler, finalizer = [] }: Try, turn: string): Promise<void> {
    try {
      await this.#block(body, turn);
    } catch (error) {
      await this.#block(handler?.body ?? [], turn);
      if (handler?.rethrows !== false) throw error;
    } finally {
      await this.#block(finalizer, turn);
    }
  }

  /** Returns true if this release has a change of the step that depends on `run.version`. */
  #hasChangeOf({ change, changedIn }: Step): boolean {
    return change !== undefined && this.#environment.release.version >= changedIn;
  }

  #bankOf(step: Step): Bank {
    if (!this.#hasChangeOf(step)) return 'old';
    const version = step.usesCachedVersion ? this.#versionAtStart : this.#run.version;
    return version >= step.changedIn ? 'new' : 'old';
  }

  /** Returns the step's name, or undefined if this release or this run doesn't have the step. */
  #nameOf({ name, isNamedByTurn, change, changedIn }: Step, turn: string, bank: Bank): string | undefined {
    const base = isNamedByTurn ? `${name} ${turn}` : name;
    if (change === undefined || change === 'rerouted') return base;
    if (bank === 'new') return `${base} v${changedIn}`;
    return change === 'added' ? undefined : base;
  }

  async #step(step: Step, turn: string): Promise<void> {
    if (step.isFirstTurnOnly === true && !isFirstTurn(turn)) return;
    const bank = this.#bankOf(step);
    const name = this.#nameOf(step, turn, bank);
    if (name === undefined) return;
    const { engine, ledger, provider, runtime, release } = this.#environment;
    const [run, { results }] = [this.#record, this.#execution];
    const failure = isFirstTurn(turn) ? step.failure : undefined;
    const operation = this.#ask(`L${step.line}${turn}`, step.undo !== undefined, failure);
    const call = { engine, ledger, run, operation, runtime, version: release.version, bank };
    const earlier = results.flatMap((id) => run.operations.get(id) ?? []);
    const body = (context: RunStepContext): unknown => {
      for (const one of earlier) one.isRecorded = true;
      operation.name = name;
      const work = provider.perform(call, step, context);
      this.#watch(operation.id, context, work, {
        isDoomed: failure === 'unstorable' || (failure === 'slow' && run.isRepaired !== true),
        hasCalls: hasCredits(step),
      });
      this.#environment.onStep(run, step.ms);
      return hasCredits(step) ? creditAfter(work, call, context) : work;
    };
    const options: StepOptions<unknown> = {
      retry: retryOptionsOf(step),
      timeoutMs: failure === 'slow' ? slowTimeoutMs : undefined,
      limit: step.isLimited ? limit : undefined,
      undo:
        step.undo &&
        ((value, context) => {
          const work = provider.undo(call, step, value, context);
          this.#watch(`${operation.id}/undo`, context, work);
          return work;
        }),
    };
    const result = isCall(step) ? this.#callTeller(step, name, call) : this.#run.step(name, body, options);
    const { id } = operation;
    let value: unknown;
    try {
      value = await result;
    } catch (error) {
      const { message, code } = errorHead(error);
      const isOwn =
        message.includes(`<${receiptOf(run, id)}>`) ||
        (failure === 'slow' && code === 'WORKFLOW_STEP_TIMEOUT');
      this.#ledger.note(run, `${id} throws`);
      if (!isOwn) this.#ledger.violate('result', run, `${id} threw the error of another step: ${message}`);
      if (step.finality === 'error' && !(error instanceof engine.workflow.FinalError))
        this.#ledger.violate('result', run, `The error of ${id} is not a FinalError.`);
      if (operation.lastCall?.outcome === 'final') this.#finalFailures.add(error);
      else operation.hasThrownEarly = true;
      throw error;
    }
    if (value === receiptOf(run, id)) results.push(id);
    else this.#ledger.violate('result', run, `${id} got the result ${JSON.stringify(value)}.`);
    if (isCall(step)) {
      this.#charges.push({ teller: tellerOf(step), receipt: receiptOf(run, id) });
      if (operation.rate !== this.#rate)
        this.#ledger.violate('result', run, `${id} was charged at another rate than the run has read.`);
    }
    if (hasCredits(step)) checkCredits(call);
    if (step.unawaited === 'tip') this.#tip(call);
  }

  /**
   * Reports an attempt of a step or an undo to the check for repeats.
   * @param isDoomed - True if the attempt fails although its body returns.
   */
  #watch(
    id: string,
    context: StepContext,
    work: Promise<unknown>,
    { isDoomed = false, hasCalls = false } = {},
  ): void {
    const { repeats, worker } = this.#environment;
    const run = this.#record;
    const attempt = { step: receiptOf(run, id), worker, storeKey: storeKeyOf(run), context, run, hasCalls };
    const end = repeats.start(attempt);
    if (isDoomed) return end('failed');
    work.then(
      () => end('succeeded'),
      () => end('failed'),
    );
  }

  #tip(payer: Payer): void {
    const execution = this.#execution;
    if (execution.result === undefined) execution.tips = [...(execution.tips ?? []), payer.operation.id];
    this.#ledger.count('calls that the function does not await');
    tip(payer, this.#run);
  }

  #callTeller(step: Step, name: string, payer: Payer): Promise<unknown> {
    const { operation } = payer;
    const order = { path: this.#record.path, id: operation.id };
    const teller = tellerOf(step);
    const hasOutage = step.undo?.hasOutage === true;
    const seats = step.releases === undefined ? [] : [1, 2, 3];
    const undo = async (receipt: string, context: RunUndoContext): Promise<void> => {
      const [ledger, lastMs] = [this.#ledger, operation.undoStartedMs];
      if (
        lastMs !== undefined &&
        !hasOutage &&
        step.refusals === undefined &&
        !ledger.wasDisruptedSince(lastMs - recoveryMs)
      )
        ledger.violate('undo', this.#record, `The undo of ${operation.id} ran again without a failure.`);
      operation.undoStartedMs = ledger.nowMs;
      const calls = context.entities(Teller).get(teller).ask;
      const release = (seat: number): Promise<void> =>
        calls.release({ ...order, seat, hasOutage: hasOutage && seat === 2 });
      if (step.releases === 'in parallel') await Promise.all(seats.map(release));
      else for (const seat of seats) await release(seat);
      if (step.refusals !== undefined) await meetRefusals(step.refusals, payer, context);
      await calls.refund({ ...order, receipt, seats, hasOutage });
    };
    operation.name = name;
    return this.#run
      .entities(Teller)
      .get(teller)
      .ask.charge(
        { ...order, rate: this.#rate },
        {
          name,
          retry: retryOptionsOf(step),
          undo: step.undo && undo,
        },
      );
  }

  async #child({ line, name, body }: Child, turn: string): Promise<void> {
    const { engine, provider, runtime, release } = this.#environment;
    const [ledger, run] = [this.#ledger, this.#record];
    const operation = this.#ask(`L${line}${turn}`, false, undefined);
    const child = ledger.open(receiptOf(run, operation.id), run.root, body, run);
    run.children.set(operation.id, child);
    const accept = (result: string): void => {
      if (result.startsWith(`${child.path} `)) child.result = result;
      else ledger.violate('result', run, `${operation.id} got the result "${result}".`);
    };
    const undo = (result: string, context: UndoContext): void => {
      provider.startUndo({ engine, run, operation, runtime, version: release.version }, context);
      accept(result);
      operation.undo = 'finished';
    };
    try {
      accept(await this.#run.child(name, Payment, child.path, { undo }));
    } catch (error) {
      const { code, message } = errorHead(error);
      if (code !== 'WORKFLOW_CANCELLED') ledger.violate('result', run, `${operation.id} threw: ${message}`);
      throw this.#cancellation(error);
    }
  }

  async #receive({ line, names, ms, form }: Receive, turn: string): Promise<void> {
    const [run, execution] = [this.#run, this.#execution];
    const list = this.#environment.release.hasReorders ? names.toReversed() : names;
    const { waits } = this.#record;
    for (let count = 1; ; count += 1) {
      const id = `L${line}${turn}#${count}`;
      if (!waits.has(id)) waits.set(id, this.#ledger.nowMs);
      let [taken, isOver] = [0, false];
      const take = (message: Received | undefined): void => {
        if (message === undefined) return;
        taken += 1;
        this.#take(id, message, isOver);
      };
      const sleep = (): Promise<undefined> => run.sleep(`sleep ${line}`, ms) as Promise<undefined>;
      const call = async (): Promise<void> => take(await run.until(list));
      if (form === 'race') take(await Promise.race([run.until(list), sleep()]));
      else if (form === 'race-finally')
        take(await Promise.race([run.until(list).finally(() => {}), sleep()]));
      else if (form === 'race-call') await Promise.race([call(), sleep()]);
      else if (form === 'race-all')
        await Promise.race([Promise.all([run.until(list).then(take), run.until(list).then(take)]), sleep()]);
      else take(await run.until(list, { timeoutMs: ms }));
      isOver = true;
      if (taken > 0 && form !== 'drain') return;
      if (taken > 0) continue;
      this.#ledger.note(this.#record, `${id} receives nothing`);
      execution.emptyWaits.push({ id, names });
      if (!form.startsWith('race') || count >= racesMax) return;
    }
  }

  /**
   * Records a received message.
   * @param isLate - True if the wait has lost its race. Only a round that the release has started allows that.
   */
  #take(wait: string, message: Received, isLate: boolean): void {
    const { messages } = this.#execution;
    const { id } = message.payload;
    this.#ledger.note(this.#record, `${wait} receives ${id}${isLate ? ' after it has lost its race' : ''}`);
    if (isLate && !this.#ledger.hasReleasedWorker)
      this.#ledger.violate('message', this.#record, `${wait} took ${id} after it had lost its race.`);
    if (messages.includes(id))
      this.#ledger.violate('message', this.#record, `The function received ${id} twice.`);
    messages.push(id);
    if (message.name === 'price') message.reply(replyTo(id, message.payload.replyBytes));
  }

  #ask(id: string, hasUndo: boolean, failure: Operation['failure']): Operation {
    const record = this.#record;
    const operation = record.operations.get(id) ?? { id, hasUndo, failure, askedMs: this.#ledger.nowMs };
    record.operations.set(id, operation);
    this.#execution.asked.add(id);
    return operation;
  }

  #cancellation(error: unknown): unknown {
    this.#cancellations.add(error);
    return error;
  }
}
