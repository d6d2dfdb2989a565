// Every message of a `durable()` entity leaves through this gate. A tell shares the fate of the transaction whose code
// sends it, and no payload keeps a part of a draft, which is read-only once its handler ends.

import { Envelope } from '../contract/envelope.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { SendResult } from '../contract/ref.ts';
import { plainCopy, withoutDrafts } from '../draft/plain-copy.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Tenure } from '../kernel/tenure.ts';
import type { OutputGate } from '../kernel/run.ts';
import { HeaderRecipient } from '../ref/header-recipient.ts';
import { InterceptedRecipient } from '../ref/intercepted-recipient.ts';
import type { Logger } from '../runtime/logger.ts';
import type { Transaction } from './transaction.ts';

export interface GatedEntity {
  readonly kernel: Kernel;
  readonly tenure: Tenure;
  readonly log: Logger;
  /** The transaction whose handler has started the calling code, even if that handler has ended. */
  readonly callersTransaction: Transaction | undefined;
}

type Deliver = (envelope: Envelope, recipient: Recipient) => SendResult;

export class TransactionGate implements OutputGate {
  readonly #entity: GatedEntity;

  constructor(entity: GatedEntity) {
    this.#entity = entity;
  }

  sendTell({ method, payload, sender, headers }: Envelope, recipient: Recipient): SendResult {
    const { kernel, tenure, callersTransaction: transaction } = this.#entity;
    const isHeld = transaction !== undefined && transaction.outcome !== 'stored';
    const copy = isHeld ? plainCopy(payload) : withoutDrafts(payload);
    const envelope = new Envelope(method, copy, sender, undefined, headers);
    if (!isHeld) return kernel.send(envelope, recipient, tenure);
    if (transaction.outcome === 'rolled-back') return this.#drop(envelope, recipient);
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
    if (transaction?.isRunning === true) {
      transaction.requireAsync('sends an ask, a reliable tell or a stream request');
      transaction.requestCount += 1;
    }
    return withoutDrafts(payload);
  }

  /** Drops the tell of code that has outlived its handler, such as a remaining branch of a `Promise.all`. */
  #drop(envelope: Envelope, { address }: Recipient): SendResult {
    const { kernel, log } = this.#entity;
    kernel.sentMessageCount += 1;
    kernel.discard(envelope, address, 'cancelled', 'the handler that started its sender was rolled back');
    log.warn(
      { method: envelope.method.name, recipient: address },
      'dropped a tell from code whose handler was rolled back; start background work in ctx.afterCommit()',
    );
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
