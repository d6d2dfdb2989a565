// The `durable()` entity for the calls that generated code doesn't await, and for the refusals that its undos get.
import { ask, type Entity, isActorError, protocol } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { Run, RunStepContext, RunUndoContext } from '@actor/workflow';
import type { Engine } from './engine.ts';
import { type End, type Finding, type Ledger, mayCancel, type Operation, type RunRecord } from './ledger.ts';
import type { Step } from './program.ts';
import { injected, receiptOf } from './provider.ts';

interface Payment {
  readonly path: string;
  readonly id: string;
  readonly item: string;
}

export const Purse = protocol('purse', {
  /** A step's call, which each execution repeats. The handler throws `error`, if there is one. */
  credit: ask<Payment & { readonly error: string | undefined }>(),
  /** A call that must take effect once. */
  pay: ask<Payment, void, Record<string, void>>(),
});

/** An operation of a run. */
export interface Payer {
  readonly ledger: Ledger;
  readonly run: RunRecord;
  readonly operation: Operation;
}

const credits = ['credit 1', 'credit 2', 'credit 3'];
/** The purse refuses the first two until the operator has repaired the run. */
const shares = ['share 1', 'share 2', 'share 3'];

type Paid = Record<string, boolean>;

export function createPurse(
  { core }: Engine,
  ledger: Ledger,
): Entity<(typeof Purse)['messages'], Paid, void> {
  const find = (payment: Payment): readonly [RunRecord, Operation] => {
    const [run, operation] = ledger.findOperation(payment);
    ledger.note(run, `the purse handles the ${payment.item} of ${payment.id}`);
    return [run, operation];
  };
  return core.durable(Purse, {
    state: (): Paid => ({}),
    on: {
      credit(_, payment) {
        const [, operation] = find(payment);
        if (payment.error !== undefined) throw new Error(payment.error);
        (operation.paid ??= new Set()).add(payment.item);
      },
      pay({ state }, payment) {
        const [[run, operation], { id, item }] = [find(payment), payment];
        const receipt = receiptOf(run, id);
        if (state[`${receipt} ${item}`] === true)
          ledger.violate('key', run, `The ${item} of ${id} was paid twice.`);
        if (item === 'tip' && operation.hasTipFailed !== true) {
          operation.hasTipFailed = true;
          throw new Error(`${injected} the first attempt of a tip`);
        }
        // The purse accepts a bonus as soon as the undo has paid it in another way, which is the worst moment.
        const isFrozen = shares.slice(0, 2).includes(item) && run.isRepaired !== true;
        if (isFrozen || (item === 'bonus' && operation.hasFallenBack !== true))
          throw core.refuse(Purse, `undo of <${receipt}>`);
        if (item === 'bonus')
          ledger.violate(
            'undo',
            run,
            `The bonus of ${id} was paid, although the undo had acted on its refusal.`,
          );
        state[`${receipt} ${item}`] = true;
        (operation.paid ??= new Set()).add(item);
      },
    },
  });
}

const purseOf = ({ id }: Operation): string => String(id.length % 2);
const paymentOf = ({ run, operation }: Payer, item: string): Payment => ({
  path: run.path,
  id: operation.id,
  item,
});

/** Ends a step with calls that it doesn't await. If the step's work has failed, only the last call reports that. */
export async function creditAfter(
  work: Promise<unknown>,
  payer: Payer,
  { entities }: RunStepContext,
): Promise<string> {
  const failure = await work.then(() => undefined, messageOf);
  const purse = entities(Purse).get(purseOf(payer.operation)).ask;
  payer.operation.hasCredits = true;
  for (const item of credits)
    void purse.credit(
      { ...paymentOf(payer, item), error: item === credits.at(-1) ? failure : undefined },
      { repeats: 'accepted' },
    );
  payer.ledger.count('steps that do not await their calls');
  return receiptOf(payer.run, payer.operation.id);
}

/** Checks that a step whose result the function has received has made all its calls. */
export function checkCredits({ ledger, run, operation: { id, paid } }: Payer): void {
  for (const item of credits.filter((one) => paid?.has(one) !== true))
    ledger.violate('calls', run, `${id} has a result, but its ${item} was dropped.`);
}

/**
 * Makes a call that the function doesn't await, and whose first attempt fails. About half of these calls also lose a race,
 * so that the run ends without them.
 */
export function tip(payer: Payer, run: Pick<Run, 'entities'>): void {
  const { id } = payer.operation;
  const options = { name: `tip ${id}`, retry: { minMs: 2_000 } };
  const paying = run.entities(Purse).get(purseOf(payer.operation)).ask.pay(paymentOf(payer, 'tip'), options);
  if (Buffer.from(id).reduce((sum, byte) => sum + byte) % 2 === 0)
    void Promise.race([paying, Promise.resolve()]);
}

/** Makes the calls of an undo that the purse refuses. */
export async function meetRefusals(
  form: Step['refusals'],
  payer: Payer,
  { entities }: RunUndoContext,
): Promise<void> {
  const { ledger, run, operation } = payer;
  const pay = (item: string): Promise<void> =>
    entities(Purse).get(purseOf(operation)).ask.pay(paymentOf(payer, item));
  operation.undo ??= 'started';
  ledger.count(`undos whose refusals are ${form}`);
  if (form === 'caught') {
    await pay('bonus').catch((error: unknown) => {
      if (!isActorError(error, 'ACTOR_REFUSED')) throw error;
      operation.hasFallenBack = true;
    });
    if (run.isRepaired === true && operation.hasUndoFailed === true) return;
    operation.hasUndoFailed = true;
    throw new Error(`${injected} outage of the undo of <${receiptOf(run, operation.id)}>`);
  }
  operation.hasShares = true;
  const calls = shares.map(pay);
  if (form === 'thrown') await Promise.all(calls);
  else if (form === 'collected') {
    const errors = (await Promise.allSettled(calls)).flatMap((one) =>
      one.status === 'rejected' ? [one.reason] : [],
    );
    if (errors.length > 0) throw new AggregateError(errors, messageOf(errors[0]));
  }
}

/** Checks the calls that a run must have made by the end of the simulation. */
export function* purseFindings(run: RunRecord, end: End): Generator<Finding> {
  const last = run.executions.findLast(({ result }) => result !== undefined);
  for (const { id, paid, hasShares } of run.operations.values()) {
    const isUndone = hasShares === true && !mayCancel(run, false);
    for (const item of isUndone ? shares.filter((one) => paid?.has(one) !== true) : [])
      yield ['calls', `The undo of ${id} has ended without its ${item}.`];
    // A run that is deleted retries no call.
    const isOwed = run.mayBeErased !== true;
    if (end === 'done' && isOwed && last?.tips?.includes(id) === true && paid?.has('tip') !== true)
      yield ['calls', `The run is done, but the tip of ${id} was dropped.`];
  }
}
