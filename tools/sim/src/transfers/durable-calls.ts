// The calls that clients make in a transfer run: bursts of transfers and reads on one account, so that
// they share writes. It records what the callers were shown.
import { isDeepStrictEqual } from 'node:util';
import { isActorError } from '@actor/core';
import type { RandomStream } from '@actor/core/testkit';
import type { Sighting } from './durable-model.ts';
import { keyOf, type RequestedTransfer } from './transfer-model.ts';
import {
  type Address,
  type Delivery,
  failsAtSender,
  type Position,
  senderMishaps,
  type Situation,
  type Transfer,
  type TransferNode,
  type TransferResult,
} from './transfer.ts';

export interface DurableCallsOptions {
  /** Registers a transfer with a new id. `extras` override its random fields. */
  readonly request: (route: Route, random: RandomStream, extras: Partial<Transfer>) => RequestedTransfer;
  readonly count: (situation: Situation) => void;
  readonly broken: (why: string) => void;
}

export type Route = Pick<Transfer, 'from' | 'to' | 'via'>;

/** What one node knows as a caller. */
interface Caller {
  readonly name: string;
  /** The owner that last replied, by account. */
  readonly owners: Map<string, string>;
}

/** A transfer with its sends. Only a reliable message is sent more than once. */
interface Sends {
  readonly transfer: Transfer;
  readonly requested: RequestedTransfer;
  readonly reliably: Delivery['reliably'];
  /** The number of sends that have not failed with the outcome `none`. */
  openCount: number;
}

const situationsByCode: Readonly<Record<string, Situation>> = {
  ACTOR_REMOTE: 'calls that threw',
  ACTOR_ASK_TIMEOUT: 'calls that timed out',
};

/** Returns true if two users may send the key of this stamp. */
const isContested = (serial: number): boolean => serial % 4 === 0;

function drawDelivery(random: RandomStream): Delivery {
  if (random.chance(0.15)) return { reliably: 'tell' };
  const delivery: Delivery = random.chance(0.25) ? { reliably: 'ask' } : {};
  if (!random.chance(0.12)) return delivery;
  return { ...delivery, [random.pick(['timeoutMs', 'cancelAfterMs'])]: 1 + random.below(30) };
}

export class DurableCalls {
  readonly sightings: Sighting[] = [];
  readonly #options: DurableCallsOptions;
  readonly #callers = new Map<TransferNode, Caller>();
  /** The transfers that were sent as reliable messages, so that any node may send them again. */
  readonly #keyed: Sends[] = [];
  /** The first reply to each reliable ask, and the node that got it. */
  readonly #replies = new Map<string, { readonly node: TransferNode; readonly reply: unknown }>();
  /** The wallet that each stamp was requested from, by serial. */
  readonly #stamped: string[] = [];

  constructor(options: DurableCallsOptions) {
    this.#options = options;
  }

  /**
   * Makes a burst of calls.
   * @throws ActorError if all of them fail.
   */
  async burst(node: TransferNode, route: Route, random: RandomStream): Promise<void> {
    const calls: Promise<void>[] = [];
    const start = (call: Promise<void>): void => {
      call.catch(() => {});
      calls.push(call);
    };
    for (let left = random.pick([1, 2, 4, 8]); left > 0; left -= 1) {
      const delivery = drawDelivery(random);
      const requested = this.#options.request(route, random, {
        isSync: random.chance(0.8),
        hasEffects: random.chance(0.4),
        ...(random.chance(0.1) && { mishap: random.pick(senderMishaps) }),
      });
      const { isCommitted: _, ...transfer } = requested;
      const sends = { transfer, requested, reliably: delivery.reliably, openCount: 0 };
      start(this.#send(node, sends, delivery));
      if (delivery.reliably !== undefined) this.#keyed.push(sends);
      if (delivery.reliably !== undefined && random.chance(0.4)) start(this.#resend(node, sends));
      if (random.chance(0.4)) start(this.#read(node, route.from));
      // The later calls then arrive while a write is in flight.
      if (random.chance(0.4)) await node.callAccounts({ f: 'wait', ms: 1 + random.below(3) });
    }
    const earlier = this.#keyed.filter(({ transfer }) => keyOf(transfer.from) === keyOf(route.from));
    if (earlier.length > 0 && random.chance(0.3)) start(this.#resend(node, random.pick(earlier)));
    if (route.via !== undefined) {
      const serial = this.#stamped.push(route.via) - 1;
      const recent = Math.max(0, serial - random.below(4));
      for (const one of [serial, recent, random.below(serial + 1)]) start(this.#stamp(node, one, 'ada'));
      if (isContested(recent)) start(this.#stamp(node, recent, 'bob'));
    }
    const errors = (await Promise.allSettled(calls)).flatMap((one) =>
      one.status === 'rejected' ? [one.reason as unknown] : [],
    );
    for (const error of errors)
      if (isActorError(error, 'ACTOR_KEY_REUSED') || isActorError(error, 'ACTOR_REPLY_EXPIRED'))
        this.#options.broken(`a repeat did not get its reply: ${error.message}`);
    for (const error of errors) if (!isActorError(error) || errors.length === calls.length) throw error;
  }

  async #read(node: TransferNode, account: Address): Promise<void> {
    const position = (await node.callAccounts({ f: 'position', account })) as Position;
    this.sightings.push({ account: keyOf(account), source: 'read', position });
    this.#options.count('reads');
  }

  /** The user counts as part of the reply, so the check also fails if two users get the reply of one key. */
  async #stamp(node: TransferNode, serial: number, subject: string): Promise<void> {
    try {
      const reply = await node.callAccounts({ f: 'stamp', id: this.#stamped[serial] ?? '', serial, subject });
      this.#checkReply(node, `stamp ${serial}`, { subject, reply }, 'repeated replies of wallets');
    } catch (error) {
      // A wallet may be deleted at any time, which erases its replies. The ask must still not run again.
      if (isActorError(error, 'ACTOR_REPLY_EXPIRED')) return;
      if (!isContested(serial) || !isActorError(error, 'ACTOR_KEY_REUSED')) throw error;
    }
  }

  /** Checks that all replies to a reliable ask are equal. */
  #checkReply(node: TransferNode, ask: string, reply: unknown, situation: Situation): void {
    const first = this.#replies.get(ask);
    if (first === undefined) return void this.#replies.set(ask, { node, reply });
    const { count, broken } = this.#options;
    count(situation);
    if (first.node !== node) count('repeated replies on another node');
    if (!isDeepStrictEqual(reply, first.reply))
      broken(`${ask} got the reply ${JSON.stringify(first.reply)}, and then ${JSON.stringify(reply)}`);
  }

  #resend(node: TransferNode, sends: Sends): Promise<void> {
    const { requested, reliably = 'tell' } = sends;
    if (requested.isCommitted === false && !failsAtSender(requested)) requested.isCommitted = undefined;
    this.#options.count(`reliable ${reliably}s that were sent again`);
    return this.#send(node, sends, { reliably });
  }

  async #send(node: TransferNode, sends: Sends, delivery: Delivery): Promise<void> {
    const { transfer, requested } = sends;
    const account = keyOf(transfer.from);
    const { name, owners } = this.#callerOf(node);
    const ownerBefore = owners.get(account);
    sends.openCount += 1;
    let result: TransferResult;
    try {
      result = (await node.callAccounts({ f: 'transfer', transfer, delivery })) as TransferResult;
    } catch (error) {
      if (!isActorError(error)) throw error;
      if (error.outcome === 'none') sends.openCount -= 1;
      if (sends.openCount === 0) requested.isCommitted = false;
      this.#countFailure(error.code, error.outcome === 'none');
      throw error;
    }
    if (result.kind === 'cancelled') return this.#options.count('calls that were cancelled');
    if (delivery.reliably === 'ask')
      this.#checkReply(
        node,
        `transfer ${transfer.id}`,
        result,
        result.kind === 'refused' ? 'repeated refusals' : 'repeated replies',
      );
    if (result.kind === 'refused') {
      this.sightings.push({ account, source: 'refusal', position: result.position });
      return this.#options.count('calls that were refused');
    }
    requested.isCommitted = true;
    if (result.kind === 'acknowledged') return;
    this.sightings.push({ account, source: 'reply', position: result.position });
    // Reliable asks are not ordered, and a stored reply may name an earlier owner.
    if (delivery.reliably === 'ask') return;
    if (result.owner === ownerBefore) requested.channel = `${name} to ${result.owner}`;
    owners.set(account, result.owner);
  }

  #countFailure(code: string, hadNoEffect: boolean): void {
    const outcome = hadNoEffect ? 'none' : 'unknown';
    const cause = code.startsWith('ACTOR_STORAGE') ? 'whose write failed' : 'that failed otherwise';
    this.#options.count(situationsByCode[code] ?? `calls ${cause} with outcome ${outcome}`);
  }

  #callerOf(node: TransferNode): Caller {
    const caller = this.#callers.get(node) ?? { name: `caller ${this.#callers.size + 1}`, owners: new Map() };
    this.#callers.set(node, caller);
    return caller;
  }
}
