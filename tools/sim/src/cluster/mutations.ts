// Known cluster coordination bugs, which are injected to check that the simulator finds each one. A bug that
// no simulation can expose names the test that covers it, and the reason.
import { fileURLToPath } from 'node:url';
import type { Catalogue, Mutation, TestedBug } from '../mutation-gate.ts';
import { durableBugs } from '../transfers/mutations.ts';
import { built } from './subject.ts';

/**
 * Each node in turn receives nothing for a while, and then everything at once. The leader considers the other
 * nodes silent, and hears from them while the first eviction is being committed.
 */
const withSilentNodes = {
  size: { mode: 'raft', nodes: 5, faultsMs: 22_000 },
  schedule: {
    faults: Array.from({ length: 10 }, (_, turn) => ({
      kind: 'clog',
      atMs: 3_000 + turn * 2_000,
      forMs: 1_150,
      to: [`node-${1 + (turn % 5)}`],
    })),
  },
};

/** Each node's clock is repeatedly set back by a day. */
const withClocksSetBack = {
  size: { mode: 'raft', nodes: 3, faultsMs: 30_000 },
  schedule: {
    faults: Array.from({ length: 9 }, (_, turn) => ({
      kind: 'clock-jump',
      atMs: 4_000 + turn * 1_500,
      forMs: 0,
      node: `node-${1 + (turn % 3)}`,
      byMs: -86_400_000,
    })),
  },
};

/**
 * One of two nodes is replaced, and the other never learns that it left. The other node is paused meanwhile,
 * because a node is replaced only while all others are ready, and a minority is not ready.
 */
const withReplacement = {
  size: { mode: 'alone', nodes: 2, renewals: true, faultsMs: 27_000 },
  schedule: {
    faults: [
      { kind: 'pause', atMs: 14_000, forMs: 5_500, node: 'node-2', suspended: false },
      { kind: 'one-way', atMs: 14_000, forMs: 13_000, from: ['node-1'], to: ['node-2'] },
      { kind: 'leave', atMs: 14_000, forMs: 5_200, node: 'node-1' },
    ],
  },
};

const withTickets = { size: { mode: 'raft', nodes: 3, tickets: true } };

const withSubscriptions = { size: { mode: 'raft', nodes: 3, subscriptions: true } };

/** Without a consensus, two nodes can own an entity at once, so only the store's fence protects the outbox. */
const withTransfers = { size: { mode: 'alone', nodes: 3, transfers: true } };

const inWorkflows = {
  built: fileURLToPath(new URL('.', import.meta.resolve('@actor/workflow'))),
  size: { mode: 'raft', nodes: 3, workflows: true },
};

const mutations: readonly Mutation[] = [
  {
    row: 'C1',
    bug: 'no fencing: a new owner reuses the previous epoch',
    file: 'ownership/shard-table.js',
    text: 'epoch: Math.max(epoch + 1,',
    replacement: 'epoch: Math.max(1, epoch,',
  },
  {
    row: 'C2',
    bug: 'a lease is measured from the reply instead of the request',
    file: 'ownership/lease-renewer.js',
    text: 'this.#lease.renew(sent);',
    replacement: 'this.#lease.renew(momentOf(this.#options.runtime));',
  },
  {
    row: 'C3',
    bug: 'a new leader does not wait for the leases that the previous leader renewed',
    file: 'ownership/coordinator.js',
    text: '.map((id) => [id, nowMs])',
    replacement: '.map((id) => [id, -Infinity])',
  },
  {
    row: 'C4',
    bug: 'an owner does not recheck its ownership after a pause',
    file: 'entities/activation.js',
    text: "return this.#stopReason?.kind !== 'lease-lost' && this.#host.isHeld;",
    replacement: "return this.#stopReason?.kind !== 'lease-lost';",
  },
  {
    row: 'C5',
    bug: 'the wall clock is ignored, so a lease survives a system suspend',
    file: 'ownership/lease.js',
    text: 'msSince(this.#runtime, this.#requestedAt)',
    replacement: '(this.#runtime.monotonicMs() - this.#requestedAt.monotonicMs)',
  },
  {
    row: 'C6',
    bug: 'queued messages are dropped when an entity moves',
    file: 'entities/entity-host.js',
    text: 'for (const envelope of left)',
    replacement: 'for (const envelope of [])',
  },
  {
    row: 'C7',
    bug: 'watches are silently lost when their session ends',
    file: 'remoting/peer-session.js',
    text: 'this.exchange.end(lost);',
    replacement: 'this.exchange.watching.end = () => {}; this.exchange.end(lost);',
  },
  {
    row: 'C9',
    bug: 'messages are handled while their shard is being handed off',
    file: 'entities/entity-router.js',
    text: 'owner.isLeaving && !isNeeded()',
    replacement: 'false',
  },
  {
    row: 'C10',
    bug: 'a shard is reassigned before its owner has released it',
    file: 'ownership/shard-table.js',
    text: 'shard.owner === undefined ? this.#withOwner(shard, to)',
    replacement: 'true ? this.#withOwner(shard, to)',
  },
  {
    row: 'C12',
    bug: 'an entity handles an ask whose caller was told that it did not run',
    file: 'entities/entity-router.js',
    text: 'reply?.closed === true',
    replacement: 'false',
  },
  {
    row: 'C13',
    bug: 'the leader evicts an owner before its lease has certainly expired',
    file: 'ownership/coordinator.js',
    text: 'silenceMs(host) > leaseMs * (1 + clockDriftMax)',
    replacement: 'silenceMs(host) > leaseMs / 2',
  },
  {
    row: 'C14',
    bug: 'a lock holder does not recheck the lock after a pause',
    file: 'ownership/locks.js',
    text: 'return this.#heldLocks.has(lock.ticket) && this.#ownership.isHeld;',
    replacement: 'return this.#heldLocks.has(lock.ticket);',
  },
  {
    row: 'C15',
    bug: 'the next lock holder reuses the previous fencing token',
    file: 'ownership/lock-queues.js',
    text: 'queue.token = index;',
    replacement: '',
  },
  {
    row: 'C16',
    bug: 'a lock that is granted after its caller gave up is never released',
    file: 'ownership/locks.js',
    text: 'void this.#withdrawClaim(name, holder);',
    replacement: '',
  },
  {
    row: 'C17',
    bug: 'the next owner of an entity loses its deduplication keys',
    file: 'persistence/state-format.js',
    text: 'return { state, receipts };',
    replacement: 'return { state, receipts: [] };',
  },
  {
    row: 'C18',
    bug: 'a reliable message loses its key when it is sent to another node',
    file: 'remoting/batch-dispatcher.js',
    text: 'new ServedAsk(serving, head, key)',
    replacement: 'new ServedAsk(serving, head)',
    size: { mode: 'alone', nodes: 3 },
  },
  {
    row: 'C19',
    bug: 'the leader picks the silent hosts once, and evicts them without rechecking',
    file: 'ownership/coordinator.js',
    text: "await this.#propose({ do: 'evict', term: leadership.term, host: expired.id });",
    replacement: `for (const one of hosts.filter(hasExpired)) {
      leadership.evicted.add(one.id);
      await this.#propose({ do: 'evict', term: leadership.term, host: one.id });
    }`,
    ...withSilentNodes,
  },
  {
    row: 'C21',
    bug: 'a full state save overwrites events that were recorded concurrently',
    file: 'persistence/entity-state.js',
    text: 'const whole = since.length > 0',
    replacement: 'const whole = since.length > 1_000',
  },
  {
    row: 'C22',
    bug: 'deleting an entity leaves its stored state behind',
    file: 'persistence/state-record.js',
    text: 'store.delete(key, fence, { times })',
    replacement: 'Promise.resolve()',
  },
  {
    row: 'C23',
    bug: 'a host that is being evicted gets its lease renewed',
    file: 'ownership/coordinator.js',
    text: 'leadership.evicted.add(expired.id);',
    replacement: '',
    ...withSilentNodes,
  },
  {
    row: 'C25',
    bug: 'a node overwrites state stored by a newer application version',
    file: 'persistence/state-upgrade.js',
    text: 'if (version > known)',
    replacement: 'if (version > known) return; if (false)',
  },
  {
    row: 'C26',
    bug: 'a stream ends silently when its entity moves',
    file: 'remoting/session-line.js',
    text: 'return this.#sendQueue.writeRejection(id, error);',
    replacement: 'this.end(id); return this.#sendQueue.writeRejection(id, error);',
  },
  {
    row: 'C27',
    bug: 'a reminder is marked as done before it is delivered',
    file: 'reminders/dispatcher.js',
    text: 'const failure = await this.#deliver(alarm, reminder);',
    replacement:
      'await this.#storeOutcome(alarm, undefined); const failure = await this.#deliver(alarm, reminder);',
  },
  {
    row: 'C28',
    bug: 'a redelivered reminder has a different deduplication key',
    file: 'reminders/dispatcher.js',
    text: 'new Delivery(occurrenceKeyOf(reminder))',
    replacement: 'new Delivery(occurrenceKeyOf({ ...reminder, token: this.#options.runtime.random() }))',
  },
  {
    row: 'C30',
    bug: 'after the clock is set back, a reminder waits until the clock catches up',
    file: 'reminders/schedule-state.js',
    text: 'if (setMs - nowMs > clockToleranceMs)',
    replacement: 'if (false)',
    ...withClocksSetBack,
  },
  {
    row: 'C31',
    bug: 'without consensus, a node that was replaced under a new name counts as missing forever',
    file: 'ownership/keep-majority.js',
    text: '!(this.#hasMajority || this.#areLostMembersReplaced)',
    replacement: '!this.#hasMajority',
    ...withReplacement,
  },
  {
    row: 'C32',
    bug: 'the leader applies a shorter lease before all hosts have adopted it',
    file: 'ownership/agreement.js',
    text: 'Math.max(formerLeaseMs, settings.leaseMs ?? configuredMs)',
    replacement: 'settings.leaseMs ?? configuredMs',
    size: { mode: 'raft', reconfigure: true },
  },
  {
    row: 'C33',
    bug: 'a query omits entities saved by a version with different indexes',
    file: 'queries/store-reader.js',
    text: 'return computed.length === 0 ? hits',
    replacement: 'return true ? hits',
    ...withTickets,
  },
  {
    row: 'C34',
    bug: 'recording an event does not update the index row',
    file: 'persistence/state-record.js',
    text: 'store.append(key, event, fence, { row, times, validJson, ...options })',
    replacement: "store.append(key, event, fence, { row: 'same', times, validJson, ...options })",
    ...withTickets,
  },
  {
    row: 'C35',
    bug: "a save can't cancel a reminder",
    file: 'reminders/reminder-factory.js',
    text: 'return { id, name: saved.name };',
    replacement: "return { id, name: 'another' };",
    ...withTickets,
  },
  {
    row: 'C36',
    bug: 'the next owner of a shard does not load due reminders from the store',
    file: 'reminders/reminder-index.js',
    text: 'of hits)',
    replacement: 'of [])',
    ...withTickets,
  },
  {
    row: 'C37',
    bug: 'a shard is rebalanced while a handler is running',
    file: 'entities/shard-drains.js',
    text: 'if (shard !== undefined && mayDelayMove(shard) && shard.get(drainKey) === undefined)',
    replacement: 'if (false)',
    ...withSubscriptions,
  },
  {
    row: 'C38',
    bug: 'a node expires entities even when its clock disagrees with its peers',
    file: 'reminders/expiry-checker.js',
    text: 'const clock = context?.clocks.view() ?? ownClockView;',
    replacement: 'const clock = ownClockView;',
    ...withSubscriptions,
  },
  {
    row: 'C39',
    bug: 'a deletion overtakes an earlier reminder that renews the entity',
    file: 'reminders/expiry-rule.js',
    text: 'if (pending.length > 0)',
    replacement: 'if (false)',
    ...withSubscriptions,
  },
  {
    row: 'O1',
    bug: 'the next activation forgets which messages of another store were handled',
    file: 'outbox/entity-changes.js',
    text: 'for (const message of handled)',
    replacement: 'for (const message of [])',
    ...withTransfers,
  },
  {
    row: 'O3',
    bug: 'a handled message is forgotten although its store has not deleted it',
    file: 'outbox/settle.js',
    text: 'await queue.update(receiver, updates);',
    replacement: 'await queue.update(receiver, updates).catch(() => {});',
    ...withTransfers,
  },
  {
    row: 'O4',
    bug: 'a refused message is deleted without a refund',
    file: 'outbox/settle.js',
    text: 'if (failure === undefined)',
    replacement: 'if (true)',
    ...withTransfers,
  },
  {
    row: 'O5',
    bug: 'later messages of a sender overtake one that waits for a retry',
    file: 'outbox/inbox.js',
    text: ' || blockedSenders.has(message.sender)',
    replacement: '',
    ...withTransfers,
  },
  {
    row: 'O6',
    bug: 'a stashed message is delivered again',
    file: 'outbox/inbox.js',
    text: 'this.#stashed.set(delivery, untrack);',
    replacement: '',
    ...withTransfers,
  },
  {
    row: 'O7',
    bug: "a failed handler's messages and items stay staged",
    file: 'persistence/entity-state.js',
    text: 'this.#options.holder?.changes?.discard();',
    replacement: '',
    ...withTransfers,
  },
  {
    row: 'O8',
    bug: 'an event is stored without its messages and items',
    file: 'persistence/event-write.js',
    text: '{ changes: options?.changes, mayOverflow }',
    replacement: '{ mayOverflow }',
    ...withTransfers,
  },
  {
    row: 'O9',
    bug: 'a deletion drops the messages that were staged before it',
    file: 'outbox/entity-changes.js',
    text: 'send: [...send, cleanup]',
    replacement: 'send: [cleanup]',
    ...withTransfers,
  },
  {
    row: 'O10',
    bug: 'the items of a deleted entity are never removed',
    file: 'outbox/entity-changes.js',
    text: 'send: [...send, cleanup]',
    replacement: 'send',
    ...withTransfers,
  },
  {
    row: 'O11',
    bug: 'an entity that is created again sees the items from before its deletion',
    file: 'outbox/entity-changes.js',
    text: 'Buffer.from(this.#context.runtime.randomBytes(8))',
    replacement: 'Buffer.alloc(8)',
    ...withTransfers,
  },
  {
    row: 'O12',
    bug: 'no scan recovers a lost notification',
    file: 'outbox/queue-scanner.js',
    text: 'this.#options.notify(receiver)',
    replacement: 'true',
    ...withTransfers,
  },
  {
    row: 'W1',
    bug: 'a concurrency limit grants one permit too many',
    file: 'limits/slot-allocator.js',
    text: 'this.#slots.size >= atOnce',
    replacement: 'this.#slots.size > atOnce',
    ...inWorkflows,
  },
  {
    row: 'W2',
    bug: 'a cancelled run does not undo a step whose outcome is unknown',
    file: 'history/undo.js',
    text: 'of [...results].reverse()) {',
    replacement: 'of [...results].reverse()) { if (result === undefined) continue;',
    ...inWorkflows,
  },
  {
    row: 'W3',
    bug: 'a batch executes a run that has already left the batch',
    file: 'batches/batch.js',
    text: 'this.#pendingRuns.has(at) && !this.#handovers.has(at)',
    replacement: 'true',
    ...inWorkflows,
  },
  ...durableBugs({ mode: 'alone' }),
];

const testedBugs: readonly TestedBug[] = [
  {
    row: 'C8',
    bug: 'a node bootstraps a cluster without the votes of other nodes',
    test: [
      'node/coordination.test.ts',
      'a node that is isolated at startup does not bootstrap its own cluster, and joins the others later',
    ],
    why: 'In a simulation, the nodes connect before the first fault.',
  },
  {
    row: 'C11',
    bug: 'a leader renews leases without confirming its leadership',
    test: [
      'ownership/coordinator.test.ts',
      'the leader renews a lease only after a quorum has confirmed its leadership',
    ],
    why: 'A Raft leader without a quorum steps down before its successor reassigns anything.',
  },
  {
    row: 'C20',
    bug: 'a lock that is granted while its caller has no lease is never released',
    test: [
      'ownership/locks.test.ts',
      'a lock whose grant was never confirmed is released after the request times out: %s',
    ],
    why: 'The next shard table change releases the lock if another call on that node waits for it, and both are frequent in a simulation.',
  },
  {
    row: 'C24',
    bug: 'a reliable message is handled again after its entity is deleted',
    test: [
      'entities/entity-deletion.slow.test.ts',
      'a retried reliable message does not recreate a deleted entity for ten minutes',
    ],
    why: 'Few messages are resent in a simulation, and even fewer to an entity that was deleted in between.',
  },
  {
    row: 'C29',
    bug: 'the next owner of an entity does not load its reminders',
    test: [
      'reminders/reminder-moves.sim.slow.test.ts',
      'replicated reminders fire on time after every node has crashed and restarted',
    ],
    why: 'A node scans all of its reminders soon after one is set, and a simulation sets many.',
  },
  {
    row: 'O2',
    bug: 'a deletion forgets which messages of another store were handled',
    test: [
      'outbox/transfers.slow.test.ts',
      'a handled outbox message that could not be removed from the sender’s store is not handled again, even after its receiver was deleted',
    ],
    why: "The sender's store must fail repeatedly while the receiver is being deleted, which is rare in a simulation.",
  },
];

export const clusterBugs: Catalogue = {
  simulation: 'cluster',
  size: { mode: 'raft', nodes: 3, faultsMs: 60_000 },
  built,
  mutations,
  testedBugs,
};
