// Places and repeats the orders of buyers.ts. In the model, a key has one answer, and a buyer's state lists exactly the
// orders that have a row.
import { isActorError } from '@actor/core';
import type { RandomStream } from '@actor/core/testkit';
import type { Row } from '@actor/postgres';
import type { BuyerCall } from './buyers.ts';
import type { NodeProcess } from './node-process.ts';

interface Purchase {
  readonly call: Required<BuyerCall>;
  answer?: number | 'refused';
}

const buyers = ['1', '2', '3'];
const seatCount = 7;

export class BuyerClients {
  readonly counts = {
    'repeated SQL sales': 0,
    'repeated SQL refusals': 0,
    'unique violations': 0,
    'answers after a lost connection': 0,
  };
  readonly #purchases: Purchase[] = [];
  readonly #broken: (why: string) => void;

  constructor(broken: (why: string) => void) {
    this.#broken = broken;
  }

  async step(node: NodeProcess, random: RandomStream): Promise<void> {
    const isRepeat = this.#purchases.length > 0 && random.chance(0.5);
    const purchase = isRepeat ? random.pick(this.#purchases.slice(-30)) : this.#createPurchase(random);
    const { call } = purchase;
    const answer = await node
      .ask({ what: 'buy', call })
      .then(Number, (error: unknown) => this.#toRefusal(error));
    if (purchase.answer !== undefined)
      this.counts[answer === 'refused' ? 'repeated SQL refusals' : 'repeated SQL sales'] += 1;
    else if (call.order.losesConnection) this.counts['answers after a lost connection'] += 1;
    purchase.answer ??= answer;
    if (purchase.answer !== answer)
      this.#broken(`order ${call.order.id} got ${purchase.answer} and then ${answer}`);
  }

  #createPurchase(random: RandomStream): Purchase {
    const order = {
      id: this.#purchases.length,
      seat: random.below(seatCount),
      refuses: random.chance(0.6),
      losesConnection: random.chance(0.15),
    };
    const purchase = { call: { buyer: random.pick(buyers), order } };
    this.#purchases.push(purchase);
    return purchase;
  }

  /** Rethrows any error but a refusal. A statement may fail its call only by a unique violation or its own timeout. */
  #toRefusal(error: unknown): 'refused' {
    if (isActorError(error, 'ACTOR_REFUSED')) return 'refused';
    const state = /wrapped (\w+)/.exec(String(error))?.[1];
    if (state === '23505') this.counts['unique violations'] += 1;
    else if (state !== undefined && state !== '57014')
      this.#broken(`an outage was reported as the handler's error: ${String(error)}`);
    throw error;
  }

  /** Compares the answers, the states and the rows, after the last call has ended. */
  async finish(node: NodeProcess, query: (text: string) => Promise<readonly Row[]>): Promise<void> {
    for (const buyer of new Set(this.#purchases.map(({ call }) => call.buyer))) {
      const orders = (await node.ask({ what: 'buy', call: { buyer } })) as number[];
      const rows = await query(`select id from sim.sale where buyer = '${buyer}' order by position`);
      const sold = rows.map(({ id }) => Number(id)).join();
      if (sold !== orders.join())
        this.#broken(`buyer ${buyer} has orders ${orders.join()}, but rows ${sold}`);
      if (new Set(orders).size < orders.length) this.#broken(`buyer ${buyer} has an order twice`);
      for (const { call, answer } of this.#purchases) {
        const stored = orders.indexOf(call.order.id) + 1 || 'refused';
        if (call.buyer === buyer && answer !== undefined && answer !== stored)
          this.#broken(`order ${call.order.id} got ${answer}, but the state says ${stored}`);
      }
    }
  }
}
