// Every message of a `durable()` entity leaves through this gate, so that a rollback leaves no change in another entity.
//
// - A tell shares the fate of the transaction whose code sends it. It can't go to another entity, because a crash can lose it.
// - Until that transaction is stored, a request without a key may only read. The receiver enforces that.
// - After a rollback, nothing leaves.
// - No payload keeps a part of a draft, which is read-only once its handler ends.

import { Envelope } from '../contract/envelope.ts';
import type { Method } from '../contract/method.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { SendResult } from '../contract/ref.ts';
import type { Request } from '../contract/reply.ts';
import { plainCopy, withoutDrafts } from '../draft/plain-copy.ts';
import { configError } from '../errors.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Tenure } from '../kernel/tenure.ts';
import type { OutputGate, SendTarget } from '../kernel/run.ts';
import { upgradeHint } from '../options/upgrade-steps.ts';
import { HeaderRecipient } from '../ref/header-recipient.ts';
import { InterceptedRecipient } from '../ref/intercepted-recipient.ts';
import type { Logger } from '../runtime/logger.ts';
import { ignoreUnhandledRejections } from '../runtime/system-rejections.ts';
import type { Transaction } from './transaction.ts';

export interface GatedEntity {
  readonly address: string;
  readonly kernel: Kernel;
  readonly tenure: Tenure;
  readonly log: Logger;
  /** The transaction whose handler has started the calling code, even if that handler has ended. */
  readonly callersTransaction: Transaction | undefined;
}

type Deliver = (envelope: Envelope, recipient: Recipient) => SendResult;

const isEntity = (address: string): boolean => address.startsWith('entity://');

export class TransactionGate implements OutputGate {
  readonly #entity: GatedEntity;

  constructor(entity: GatedEntity) {
    this.#entity = entity;
  }

  sendTell({ method, payload, sender, headers }: Envelope, recipient: Recipient): SendResult {
    const { kernel, tenure, callersTransaction: transaction } = this.#entity;
    if (transaction?.isRunning === true) this.#rejectTellToEntity(method, recipient);
    const isHeld = transaction !== undefined && transaction.outcome !== 'stored';
    const copy = isHeld ? plainCopy(payload) : withoutDrafts(payload);
    const envelope = new Envelope(method, copy, sender, undefined, headers);
    if (!isHeld) return kernel.send(envelope, recipient, tenure);
    if (transaction.outcome === 'rolled-back') {
      kernel.sentMessageCount += 1;
      return this.#drop(envelope, recipient);
    }
    // The interceptors run now, because they may read the handler's async context, such as its trace.
    const result = passWrappers(envelope, recipient, (passed, inner) => {
      transaction.addOutput({ onCommit: () => void kernel.send(passed, inner, tenure) });
      return 'accepted';
    });
    // An interceptor has made the message a dead letter, and `system.stats()` expects those to have been sent.
    if (result !== 'accepted') kernel.sentMessageCount += 1;
    return result;
  }

  admitRequest(payload: unknown): unknown {
    const transaction = this.#entity.callersTransaction;
    if (transaction?.isRunning === true)
      transaction.requireAsync('sends an ask, a reliable tell or a stream request');
    return withoutDrafts(payload);
  }

  guardRequest(method: Method, recipient: Recipient, hasKey: boolean): SendTarget {
    const { address: own, callersTransaction: transaction } = this.#entity;
    if (transaction === undefined || transaction.outcome === 'stored') return recipient;
    if (transaction.isRunning && method.kind === 'tell' && !hasKey)
      this.#rejectTellToEntity(method, recipient);
    const { address } = recipient;
    const send = (envelope: Envelope): SendResult => {
      if (transaction.outcome === 'rolled-back') return this.#drop(envelope, recipient);
      const request = envelope.reply as Request;
      // A plain actor can't roll back, so it accepts a change from a request that may only read.
      if (hasKey || !isEntity(address)) transaction.trackChangingCall(request);
      if (!hasKey && address !== own) request.readOnlyFor ??= own;
      return recipient.send(envelope);
    };
    return { address, send };
  }

  #rejectTellToEntity({ name }: Method, { address }: Recipient): void {
    const own = this.#entity.address;
    if (address === own || !isEntity(address)) return;
    const why = `A handler of ${own} can't tell "${name}" to ${address}, because the message is not part of its transaction. Send it with ctx.outbox(), or with reliable() and a key: ${upgradeHint('handlerCalls')}.`;
    throw configError(why, { actor: address, method: name });
  }

  /** Drops the message of code that has outlived its handler, such as a remaining branch of a `Promise.all`. */
  #drop(envelope: Envelope, { address }: Recipient): SendResult {
    const { kernel, log, address: own } = this.#entity;
    const { name } = envelope.method;
    kernel.discard(envelope, address, 'cancelled', 'the handler that started its sender was rolled back');
    log.warn(
      { method: name, recipient: address },
      'dropped a message from code whose handler was rolled back; start background work in ctx.afterCommit()',
    );
    if (envelope.reply === undefined) return 'dropped';
    const why = `"${name}" was not sent to ${address}, because the handler of ${own} that started the call was rolled back. Start background work in ctx.afterCommit().`;
    const error = configError(why, { actor: address, method: name });
    // The handler has ended, so possibly nothing awaits this code.
    ignoreUnhandledRejections(error);
    envelope.reply.reject(error);
    return 'dropped';
  }
}

/** Passes a message through the headers and interceptors of a ref, and then to `deliver`. */
function passWrappers(envelope: Envelope, recipient: Recipient, deliver: Deliver): SendResult {
  if (recipient instanceof HeaderRecipient)
    return passWrappers(recipient.addHeaders(envelope), recipient.inner, deliver);
  if (!(recipient instanceof InterceptedRecipient)) return deliver(envelope, recipient);
  return recipient.pass(envelope, (passed) => passWrappers(passed, recipient.inner, deliver));
}
