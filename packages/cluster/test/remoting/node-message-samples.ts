// Every protocol between nodes, with one message of each type. The tests of the frames and the fuzzer share them.

import type { Member } from '@actor/core';
import { witnessProtocol } from '../../src/clustering/impairment/witnesses.ts';
import { loadReportProtocol } from '../../src/clustering/load/load-report.ts';
import { peerLoadProtocol } from '../../src/clustering/load/peer-loads.ts';
import { membershipProtocol } from '../../src/clustering/membership/messages.ts';
import { leaseProtocol } from '../../src/clustering/ownership/lease-message.ts';
import type { NodeProtocol } from '../../src/clustering/remoting/node-protocol.ts';
import { servicesProtocol } from '../../src/clustering/services/announcement.ts';
import { outboxProtocol } from '../../src/entity-engine/outbox/outbox-protocol.ts';
import { storeReportProtocol } from '../../src/entity-engine/persistence/store-reports.ts';
import { handoverProtocol } from '../../src/entity-engine/reminders/handovers.ts';
import { clockProtocol } from '../../src/entity-engine/reminders/peer-clocks.ts';
import { consoleProtocol } from '../../src/node/console-channel.ts';
import { deadlockProtocol } from '../../src/node/deadlock-probes.ts';
import { pauseProtocol } from '../../src/node/pause-exchange.ts';
import { settingsProtocol } from '../../src/node/settings-versions.ts';
import type { Inspection } from '../../src/operations/monitoring/inspection.ts';
import { inspectionProtocol } from '../../src/operations/monitoring/inspector-message.ts';

interface Sample {
  readonly protocol: NodeProtocol<unknown>;
  readonly messages: readonly unknown[];
}

const sample = <Message>(protocol: NodeProtocol<Message>, ...messages: NoInfer<Message>[]): Sample => ({
  protocol,
  messages,
});

const member: Member = {
  nodeId: 'a',
  incarnation: 1_763_942_400_000,
  version: 3,
  address: { host: '10.0.0.1', port: 8_081 },
  status: 'alive',
  metadata: { zone: 'é', weight: 0.5, spare: true },
};
const lists = 'members links entities shards longRuns groups protocols mailboxes asks deadLetters'.split(' ');
const inspection = { nodeId: 'a', health: {}, ...Object.fromEntries(lists.map((name) => [name, []])) };
const changes = [
  { number: 1, offer: { key: 'greeters', path: 'greeter', uid: 0 } },
  { number: 2, offer: { key: 'topic', path: 'a/b', uid: undefined } },
  { number: 3, offer: undefined },
];
// An entity id is the user's text, so it may end in half an emoji.
const receiver = 'cart/\ud83d';
const message = { id: 'm', receiver, sender: 'shop/1', sentMs: 5, content: Buffer.from('{"name":"é"}') };
const ref = { sequence: 4, id: 'm' };
const call = { source: 'shop@a', receiver };

export const samples: readonly Sample[] = [
  sample(
    membershipProtocol({ membersMax: 10, metadataMaxBytes: 100 }),
    { type: 'heartbeat', intervalMs: 500, heard: ['b'], digest: 'abc', members: [member] },
    { type: 'join', phase: 'refused', heard: [], members: [member] },
    { type: 'leave', isAcknowledgement: true },
  ),
  sample(leaseProtocol, { kind: 'renew', host: 17, number: 4 }, { kind: 'evicted', host: 17, number: 4 }),
  sample(
    servicesProtocol,
    { type: 'announcement', number: 300, changes, lostTopics: [], incarnation: 9 },
    { type: 'announcement', number: 2, changes: [], lostTopics: ['prices'], isFlushed: true, incarnation: 9 },
    { type: 'receipt', number: 2, hasPublished: true, incarnation: 9 },
  ),
  sample(loadReportProtocol, {
    host: 7,
    number: 3,
    sinceMs: 5_002,
    load: 0.4,
    busyKinds: ['cart'],
    shards: [['cart', 12, 0.05, 1.5]],
  }),
  sample(peerLoadProtocol, {}, { load: 0.2 }),
  sample(
    witnessProtocol,
    { id: 9, ask: ['link c'], behindCount: 1, turnMs: 0, isStarting: true },
    {
      id: 9,
      reply: [
        { check: 'log', isFailing: true },
        { check: 'link c', slowestMs: 2, peerBehindCount: 0, isPeerStarting: true },
      ],
      behindCount: 0,
      turnMs: 3,
    },
  ),
  sample(clockProtocol, { askedMs: 1.5 }, { askedMs: 1.5, wallMs: 1_763_942_400_000 }),
  sample(handoverProtocol, { number: 1, type: 'cart' }, { number: 1, type: 'cart', shards: [0, 200] }),
  sample(deadlockProtocol, {
    startedMs: 300,
    target: 'tcp://b:1/y',
    path: [{ address: 'tcp://a:1/x', run: 2 }],
  }),
  sample(settingsProtocol, { id: 0, request: {} }, { id: 0, reply: 3 }),
  sample(pauseProtocol, { id: 0, request: 'paused' }, { id: 0, reply: 'resumed' }),
  sample(
    inspectionProtocol,
    { id: 7, request: 4_096 },
    { id: 7, reply: inspection as unknown as Inspection },
  ),
  sample(
    consoleProtocol,
    { id: 7, request: { name: 'entity', question: { id: '\ud83d' } } },
    { id: 7, reply: { answer: { state: [null, 1] } } },
    { id: 7, reply: { fault: { code: 'ACTOR_REMOTE', outcome: 'none', message: 'No.' } } },
  ),
  sample(
    storeReportProtocol,
    { id: 7, request: 'cart' },
    { id: 7, reply: {} },
    { id: 7, reply: { store: { id: 's', description: 'd', history: 'h', instance: 'i' }, isProven: true } },
  ),
  sample(
    outboxProtocol,
    { id: 0, request: { notify: [[receiver, 'shop']] } },
    {
      id: 7,
      request: {
        ...call,
        read: { limit: 1, maxBytes: 9, after: 3, exceptSenders: ['x'], exceptSequences: [1] },
      },
    },
    {
      id: 7,
      request: {
        ...call,
        update: [
          { ...ref, kind: 'delete' },
          { ...ref, kind: 'replace', message },
          { ...ref, kind: 'postpone', attempts: 1, dueMs: 6 },
        ],
      },
    },
    { id: 7, request: { search: { receiver, exceptIds: ['m'], name: 'add' }, exceptSources: ['shop'] } },
    { id: 7, request: { search: { receiver, exceptIds: [], sentBeforeMs: 5 }, exceptSources: [] } },
    { id: 7, reply: { result: [{ ...message, ...ref, attempts: 0, dueMs: 0 }] } },
    { id: 7, reply: { result: ['shop@a'] } },
    { id: 7, reply: { error: 'No.' } },
  ),
];
