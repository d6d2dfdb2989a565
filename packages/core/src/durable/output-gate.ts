// Every message of a `durable()` entity leaves through this gate. A transaction's tells wait for its commit, and no
// payload keeps a part of a draft, which stops working when its handler ends.

import { Envelope } from '../contract/envelope.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { SendResult } from '../contract/ref.ts';
import { plainCopy, withoutDrafts } from '../draft/plain-copy.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Tenure } from '../kernel/ownership.ts';
import type { OutputGate } from '../kernel/run.ts';
import type { Transaction } from './transaction.ts';

export interface GatedEntity {
  readonly kernel: Kernel;
  readonly ownership: Tenure;
  /** The running transaction, if the calling code belongs to it and is not background work. */
  readonly callersTransaction: Transaction | undefined;
}

export class TransactionGate implements OutputGate {
  readonly #entity: GatedEntity;

  constructor(entity: GatedEntity) {
    this.#entity = entity;
  }

  sendTell({ method, payload, sender, headers }: Envelope, recipient: Recipient): SendResult {
    const { kernel, ownership, callersTransaction } = this.#entity;
    const copy = callersTransaction === undefined ? withoutDrafts(payload) : plainCopy(payload);
    const send = (): SendResult =>
      kernel.send(new Envelope(method, copy, sender, undefined, headers), recipient, ownership);
    if (callersTransaction === undefined) return send();
    callersTransaction.addOutput({ onCommit: send });
    return 'accepted';
  }

  admitRequest(payload: unknown): unknown {
    this.#entity.callersTransaction?.requireAsync('sends an ask, a reliable tell or a stream request');
    return withoutDrafts(payload);
  }
}
