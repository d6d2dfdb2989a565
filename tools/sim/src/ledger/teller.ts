// The `durable()` entity that a generated step calls with `run.entities`. Its stored state shows whether a charge or a
// refund is applied twice. A handler that returns is certain to be stored in the end, although it may run again first,
// so it reports its effect to the ledger at once.
import { ask, type Entity, protocol, view } from '@actor/core';
import type { Engine } from './engine.ts';
import { type Ledger, mayCancel } from './ledger.ts';
import { injected, receiptOf } from './provider.ts';

interface Order {
  readonly path: string;
  readonly id: string;
}

/** The name of a refusal is the receipt of its operation, in angle brackets. */
export const Teller = protocol('teller', {
  /** The number of the teller's records, which changes all the time. */
  rate: view<void, number>(),
  isCharged: view<string, boolean>(),
  charge: ask<Order & { readonly rate?: number | undefined }, string, Record<string, void>>(),
  release: ask<Order & { readonly seat: number; readonly hasOutage: boolean }>(),
  refund: ask<
    Order & { readonly receipt: string; readonly seats: readonly number[]; readonly hasOutage: boolean }
  >(),
});

type Charges = Record<string, 'charged' | 'released' | 'refunded'>;

const rate = ({ state }: { readonly state: Readonly<Charges> }): number => Object.keys(state).length;
const isCharged = ({ state }: { readonly state: Readonly<Charges> }, receipt: string): boolean =>
  state[receipt] !== undefined;

export function createTeller(
  { core }: Engine,
  ledger: Ledger,
): Entity<(typeof Teller)['messages'], Charges, void> {
  return core.durable(Teller, {
    state: (): Charges => ({}),
    views: { rate, isCharged },
    on: {
      charge({ state }, order) {
        const [run, operation] = ledger.findOperation(order);
        const { id, failure, lastCall } = operation;
        const receipt = receiptOf(run, id);
        ledger.note(run, `the teller handles ${id}`);
        if (state[receipt] !== undefined) ledger.violate('key', run, `${id} was charged twice.`);
        if (operation.isFinal !== true && [...run.operations.values()].some(({ undo }) => undo !== undefined))
          ledger.violate('cancel', run, `${id} was handled after its run had begun to undo.`);
        state[receipt] = 'charged';
        operation.rate = order.rate;
        run.isStartStored = true;
        operation.lastCall = { atMs: ledger.nowMs };
        if (
          (failure === 'flaky' && lastCall === undefined) ||
          (failure === 'outage' && run.isRepaired !== true)
        )
          throw new Error(`${injected} ${failure} of <${receipt}>`);
        operation.lastCall.outcome = failure === 'declined' ? 'final' : 'result';
        ledger.count(failure === 'declined' ? 'refused entity calls' : 'entity calls');
        if (failure === 'declined') throw core.refuse(Teller, `<${receipt}>`);
        operation.key = receipt;
        operation.hasSucceeded = true;
        return receipt;
      },
      release({ state }, order) {
        const [run, operation] = ledger.findOperation(order);
        const receipt = receiptOf(run, operation.id);
        const seat = `${receipt} seat ${order.seat}`;
        ledger.note(run, `the teller releases ${seat}`);
        if (state[seat] !== undefined) ledger.violate('undo', run, `${seat} was released twice.`);
        state[seat] = 'released';
        operation.undo ??= 'started';
        if (order.hasOutage && run.isRepaired !== true)
          throw new Error(`${injected} outage of the undo of <${receipt}>`);
        ledger.count('seats released by undos');
      },
      refund({ state }, order) {
        const [run, operation] = ledger.findOperation(order);
        const { id } = operation;
        const receipt = receiptOf(run, id);
        ledger.note(run, `the teller handles the undo of ${id}`);
        if (!mayCancel(run, true))
          ledger.violate('cancel', run, `${id} was undone, but the run was not cancelled with undo.`);
        if (state[receipt] !== 'charged')
          ledger.violate('undo', run, `${id} was refunded, but it is ${state[receipt] ?? 'not charged'}.`);
        if (order.receipt !== receipt)
          ledger.violate('result', run, `The undo of ${id} got ${order.receipt}.`);
        if (order.seats.some((seat) => state[`${receipt} seat ${seat}`] === undefined))
          ledger.violate('undo', run, `${id} was refunded before all its seats were released.`);
        state[receipt] = 'refunded';
        operation.undo ??= 'started';
        if (order.hasOutage && run.isRepaired !== true)
          throw new Error(`${injected} outage of the undo of <${receipt}>`);
        ledger.count('entity calls of undos');
        operation.undo = 'finished';
      },
    },
  });
}
