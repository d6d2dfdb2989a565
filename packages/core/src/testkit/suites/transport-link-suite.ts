// The transport cases about links: when they come up and go down, and which peers are refused.

import { strict as assert } from 'node:assert';

import { isActorError } from '../../errors.ts';
import type { NodeAddress } from '../../runtime/node.ts';
import { decodeUtf8, encodeUtf8 } from './storage-harness.ts';
import { type TransportHarness, type TransportCase, withLinkedPair } from './transport-harness.ts';
import type { TransportRecorder } from './transport-recorder.ts';

const decodeReceivedFrames = (recorder: TransportRecorder): string[] => recorder.frames().map(decodeUtf8);

/**
 * Sends the text repeatedly until it arrives. A single send is not enough, because a frame can be lost when
 * its link goes down.
 */
async function sendUntilReceived(
  harness: TransportHarness,
  from: TransportRecorder,
  to: TransportRecorder,
  text: string,
): Promise<void> {
  for (let attempts = 0; attempts < 200 && !decodeReceivedFrames(to).includes(text); attempts += 1) {
    from.transport.send(to.address, encodeUtf8(text), 'user');
    await harness.fixture.pass(25);
  }
  assert.ok(decodeReceivedFrames(to).includes(text), `"${text}" never arrived`);
}

const linkCases: readonly TransportCase[] = [
  {
    name: "the first send opens a link, and both ends learn their peer's identity",
    run: async (harness) => {
      const a = await harness.start('a', { incarnation: 3 });
      const b = await harness.start('b', { incarnation: 5 });
      await harness.link(a, b);
      assert.deepEqual(a.links(), ['+b#5']);
      assert.deepEqual(b.links(), ['+a#3']);
      assert.deepEqual(a.log[0]?.peer.address, b.address);
      assert.deepEqual(
        b.log[0]?.peer.address,
        a.address,
        "the peer's address must be its listening address, not the source port of its dial",
      );
    },
  },
  {
    name: "a reply to a peer's advertised address uses the existing link",
    run: withLinkedPair(async (a, b, harness) => {
      const back = b.log[0]?.peer.address as NodeAddress;
      assert.equal(b.transport.send(back, encodeUtf8('back'), 'user'), true);
      await harness.eventually(() => decodeReceivedFrames(a).includes('back'), 'the reply');
      assert.deepEqual([a.links(), b.links()], [['+b#1'], ['+a#1']]);
    }),
  },
  {
    name: 'a listener added later is notified immediately of the links that are up',
    run: withLinkedPair(async (a, b, harness) => {
      const late: string[] = [];
      a.transport.onLink((peer, up) => late.push(`${up ? '+' : '-'}${peer.nodeId}`));
      assert.deepEqual(late, ['+b']);
      await harness.settle(b.transport.stop());
      await harness.eventually(() => late.length === 2, 'link-down');
      assert.deepEqual(late, ['+b', '-b']);
      const later: string[] = [];
      a.transport.onLink((peer) => later.push(peer.nodeId));
      assert.deepEqual(later, []);
    }),
  },
  {
    name: 'two nodes that dial each other simultaneously end up with one link',
    run: async (harness) => {
      const [a, b] = [await harness.start('a'), await harness.start('b')];
      for (let number = 0; number < 20; number += 1) {
        a.transport.send(b.address, encodeUtf8(`a${number}`), 'user');
        b.transport.send(a.address, encodeUtf8(`b${number}`), 'user');
      }
      const isLinked = (): boolean => a.isLinked('b') && b.isLinked('a');
      await harness.eventually(isLinked, 'a link');
      await harness.fixture.pass(100);
      assert.ok(isLinked(), 'the link must stay up');
      await sendUntilReceived(harness, a, b, 'after, from a');
      await sendUntilReceived(harness, b, a, 'after, from b');
      for (const [recorder, prefix] of [
        [b, 'a'],
        [a, 'b'],
      ] as const) {
        const numbers = decodeReceivedFrames(recorder).filter((text) =>
          new RegExp(`^${prefix}\\d`).test(text),
        );
        const inOrder = numbers.toSorted((x, y) => Number(x.slice(1)) - Number(y.slice(1)));
        assert.deepEqual(numbers, inOrder);
        assert.equal(new Set(numbers).size, numbers.length, 'no frame may arrive twice');
      }
    },
  },
  {
    name: 'five nodes that all dial each other form a full mesh',
    run: async (harness) => {
      const nodes: TransportRecorder[] = [];
      for (const nodeId of ['a', 'b', 'c', 'd', 'e']) nodes.push(await harness.start(nodeId));
      for (const from of nodes) {
        for (const to of nodes) if (from !== to) from.transport.send(to.address, encodeUtf8('hello'), 'user');
      }
      const isMesh = (): boolean =>
        nodes.every((node) => node.links().filter((link) => link.startsWith('+')).length >= 4);
      await harness.eventually(isMesh, 'a full mesh');
    },
  },
  {
    name: "send returns false for the transport's own address",
    run: async (harness) => {
      const a = await harness.start('a');
      assert.equal(a.transport.send(a.address, encodeUtf8('me'), 'user'), false);
      await harness.fixture.pass(50);
      assert.deepEqual(a.log, []);
    },
  },
  {
    name: 'sending to an unreachable address does not affect other links',
    run: async (harness) => {
      const a = await harness.start('a');
      const unreachable = await harness.unusedAddress();
      for (let number = 0; number < 20; number += 1)
        a.transport.send(unreachable, encodeUtf8('lost'), 'user');
      await harness.fixture.pass(400);
      a.transport.send(unreachable, encodeUtf8('lost too'), 'control');
      const b = await harness.start('b');
      await harness.link(a, b);
      assert.deepEqual(a.links(), ['+b#1']);
    },
  },
  {
    name: 'a failed dial is reported with its address and cause',
    requires: 'dialFailures',
    run: async (harness) => {
      const a = await harness.start('a');
      const unreachable = await harness.unusedAddress();
      a.transport.send(unreachable, encodeUtf8('lost'), 'user');
      await harness.eventually(() => a.dialFailures.length > 0, 'a dial failure is reported');
      const [failure] = a.dialFailures;
      assert.deepEqual(failure?.to, unreachable);
      assert.ok(
        isActorError(failure?.error, 'ACTOR_NO_ROUTE'),
        `expected ACTOR_NO_ROUTE, but got ${failure?.error.code}`,
      );
    },
  },
  {
    name: 'queued frames are delivered to a peer that starts while dials are being retried',
    run: async (harness) => {
      const address = await harness.unusedAddress();
      const a = await harness.start('a', { timing: { maxRetries: 100, retryDelayMs: 20 } });
      assert.equal(a.transport.send(address, encodeUtf8('early'), 'user'), true);
      await harness.fixture.pass(60);
      const b = await harness.start('b', { listen: address });
      await harness.eventually(() => decodeReceivedFrames(b).includes('early'), 'the queued frame');
    },
  },
  {
    name: 'a node of another cluster is refused, and none of its frames reaches a listener',
    run: async (harness) => {
      const a = await harness.start('a');
      const b = await harness.start('b', { clusterName: 'another' });
      a.transport.send(b.address, encodeUtf8('foreign'), 'user');
      b.transport.send(a.address, encodeUtf8('foreign'), 'user');
      await harness.fixture.pass(200);
      assert.deepEqual([a.log, b.log], [[], []]);
    },
  },
  {
    name: 'a dial to a node of another cluster is reported as failed with ACTOR_PROTOCOL_MISMATCH or ACTOR_UNAUTHENTICATED',
    requires: 'dialFailures',
    run: async (harness) => {
      const a = await harness.start('a');
      const b = await harness.start('b', { clusterName: 'another' });
      a.transport.send(b.address, encodeUtf8('foreign'), 'user');
      await harness.eventually(() => a.dialFailures.length > 0, 'a dial failure is reported');
      const code = a.dialFailures[0]?.error.code ?? 'none';
      assert.ok(
        ['ACTOR_PROTOCOL_MISMATCH', 'ACTOR_UNAUTHENTICATED'].includes(code),
        `expected a refusal, but got ${code}`,
      );
    },
  },
  {
    name: 'a node with the same cluster name is refused if its cluster id or components differ',
    requires: 'dialFailures',
    run: async (harness) => {
      const a = await harness.start('a', { cluster: { id: 'one', parts: 'consensus' } });
      const others = [
        { id: 'two', parts: 'consensus' },
        { id: '', parts: 'no consensus' },
      ];
      for (const [index, cluster] of others.entries()) {
        const b = await harness.start(`b${index}`, { cluster });
        b.transport.send(a.address, encodeUtf8('foreign'), 'user');
        await harness.eventually(() => b.dialFailures.length > 0, 'a dial failure is reported');
        assert.equal(b.dialFailures[0]?.error.code, 'ACTOR_PROTOCOL_MISMATCH');
      }
      assert.deepEqual(a.log, []);
    },
  },
  {
    name: 'a node without a cluster id is accepted, and is disconnected once its id turns out to differ',
    run: async (harness) => {
      const cluster = { id: '', parts: '' };
      const a = await harness.start('a', { cluster: { id: 'one', parts: 'consensus' } });
      const b = await harness.start('b', { cluster });
      await harness.link(b, a);
      cluster.id = 'two';
      b.transport.send(a.address, encodeUtf8('foreign'), 'user');
      await harness.eventually(() => b.links().length === 2, 'link-down');
      assert.deepEqual(b.links(), ['+a#1', '-a#1']);
    },
  },
  {
    name: 'a peer that restarts at the same address is reached again under its new incarnation',
    run: withLinkedPair(async (a, b, harness) => {
      const { address } = b;
      await harness.settle(b.transport.stop());
      await harness.eventually(() => a.links().includes('-b#1'), 'link-down');
      const again = await harness.start('b', { incarnation: 2, listen: address });
      await sendUntilReceived(harness, a, again, 'to the new one');
      // The receiver may get the frame before the sender's own listener sees link-up.
      await harness.eventually(() => a.links().length >= 3, 'the new link');
      assert.deepEqual(a.links(), ['+b#1', '-b#1', '+b#2']);
      assert.deepEqual(again.links(), ['+a#1']);
    }),
  },
  {
    name: "a newer incarnation of a peer replaces the older one's link, and the older one cannot reconnect",
    run: async (harness) => {
      const [a, old] = await harness.startLinkedPair();
      const fresh = await harness.start('b', { incarnation: 2 });
      await harness.link(fresh, a);
      await harness.eventually(() => a.links().length >= 3, 'the replacement');
      assert.deepEqual(a.links(), ['+b#1', '-b#1', '+b#2']);
      for (let attempts = 0; attempts < 10; attempts += 1) {
        old.transport.send(a.address, encodeUtf8('from the old one'), 'user');
        await harness.fixture.pass(20);
      }
      assert.deepEqual(a.links(), ['+b#1', '-b#1', '+b#2']);
      assert.deepEqual(decodeReceivedFrames(a), []);
      a.transport.send(fresh.address, encodeUtf8('to the new one'), 'user');
      await harness.eventually(
        () => decodeReceivedFrames(fresh).includes('to the new one'),
        'a frame to the new incarnation',
      );
    },
  },
];

/** Returns the link cases, including one for each additional host that transports can listen on. */
export function transportLinkCases(hosts: readonly string[]): readonly TransportCase[] {
  const hostCases = hosts.map((host): TransportCase => ({
    name: `nodes that listen on ${host} can reach each other there`,
    run: async (harness) => {
      const listen = { host, port: 0 };
      const [a, b] = [await harness.start('a', { listen }), await harness.start('b', { listen })];
      await harness.link(a, b);
      b.transport.send(a.address, encodeUtf8('back'), 'user');
      await harness.eventually(() => decodeReceivedFrames(a).includes('back'), 'the reply');
      assert.deepEqual([a.links(), b.links()], [['+b#1'], ['+a#1']]);
    },
  }));
  return [...linkCases, ...hostCases];
}
