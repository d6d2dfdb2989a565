// A node whose outbox has dead letters and a pending message, for the tests of the console and the CLI.

import { ClusterManager } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  memoryStateStore,
  protocol,
  refuse,
  silentLogger,
  tell,
} from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished } from 'vitest';
import { admin } from '../src/index.ts';
import { authenticate } from './shop.int.ts';

const Ledger = collection<string>('ledger');
const Account = protocol('account', {
  pay: ask<{ to: string; note: string }, void, { closed: void }>(),
  /** Its handler uses a refusal that it doesn't declare, which makes the message a dead letter. */
  credit: tell<string>(),
});

/** Starts the node. Ada sends each note to Bob, who refuses it until `script.isOpen` is set. */
export async function startBankNode(notes: readonly string[]) {
  const script = { isOpen: false, failures: 0, credited: [] as string[] };
  const account = durable(Account, {
    state: () => ({}),
    on: {
      pay: (ctx, { to, note }) => {
        ctx.collection(Ledger).append(note);
        ctx.outbox(Account, to).tell.credit(note);
      },
      credit: (_, note) => {
        if (!script.isOpen) throw refuse(Account, 'closed');
        if (script.failures-- > 0) throw new Error('the ledger is down');
        script.credited.push(note);
      },
    },
  });
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({ clusterName: 'bank', nodeName: 'a', transport, logger: silentLogger });
  onTestFinished(() => cluster.stop());
  const accounts = cluster.entities(account, { store: memoryStateStore(), stateLoss: 'accepted' });
  await cluster.start();
  for (const note of notes) await accounts.get('ada').ask.pay({ to: 'bob', note });
  await expect.poll(() => cluster.inspect().outbox?.[0]?.deadLetters, { timeout: 20_000 }).toBe(notes.length);
  const endpoint = admin({ port: 0, authenticate });
  await cluster.open(endpoint);
  return { url: endpoint.url ?? '', accounts, script };
}
