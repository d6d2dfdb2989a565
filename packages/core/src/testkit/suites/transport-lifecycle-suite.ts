// The transport cases about the lifecycle: start, stop, abort and listeners.

import { strict as assert } from 'node:assert';

import { isActorError } from '../../errors.ts';
import { rejection } from '../case.ts';
import { encodeUtf8 } from './storage-harness.ts';
import { type TransportCase, withLinkedPair } from './transport-harness.ts';

export const transportLifecycleCases: readonly TransportCase[] = [
  {
    name: 'before start, a transport has no address and rejects frames',
    run: async (harness) => {
      const b = await harness.start('b');
      const a = harness.make({ nodeId: 'a' });
      assert.throws(
        () => a.transport.address(),
        (error: unknown) => isActorError(error, 'ACTOR_NODE_NOT_STARTED'),
      );
      assert.equal(a.transport.send(b.address, encodeUtf8('early'), 'user'), false);
      a.transport.broadcast(encodeUtf8('early'), 'user');
    },
  },
  {
    name: 'listening on port 0 gives a real port, and the address stays the same',
    run: async (harness) => {
      const a = await harness.start('a');
      assert.ok(a.address.port > 0);
      assert.deepEqual(a.address, a.address);
    },
  },
  {
    name: 'starting on an address in use fails with ACTOR_BIND_FAILED and leaves its holder working',
    run: async (harness) => {
      const a = await harness.start('a');
      const late = harness.make({ nodeId: 'late', listen: a.address });
      await harness.assertFails(late.transport.start(), 'ACTOR_BIND_FAILED', 'the second bind');
      await harness.settle(late.transport.stop());
      await harness.link(await harness.start('c'), a);
    },
  },
  {
    name: 'start with an already aborted signal rejects with its reason and leaves the address free',
    run: async (harness) => {
      const listen = await harness.unusedAddress();
      const reason = new RangeError('the test aborted this call');
      const a = harness.make({ nodeId: 'a', listen });
      const start = a.transport.start({ signal: AbortSignal.abort(reason) });
      assert.equal(await harness.settle(rejection(start, 'start')), reason);
      await harness.start('b', { listen });
    },
  },
  {
    name: 'a start that is aborted midway either succeeds or rejects with the reason and frees the address',
    run: async (harness) => {
      const listen = await harness.unusedAddress();
      const reason = new RangeError('the test cancelled the start');
      const controller = new AbortController();
      const a = harness.make({ nodeId: 'a', listen });
      const start = a.transport.start({ signal: controller.signal }).then(
        () => 'started',
        (error: unknown) => error,
      );
      controller.abort(reason);
      const outcome = await harness.settle(start);
      assert.ok(outcome === 'started' || outcome === reason, String(outcome));
      if (outcome === 'started') await harness.settle(a.transport.stop());
      await harness.start('b', { listen });
    },
  },
  {
    name: 'a stop during start leaves the transport stopped and its address free',
    run: async (harness) => {
      const listen = await harness.unusedAddress();
      const a = harness.make({ nodeId: 'a', listen });
      const start = a.transport.start().catch(() => {});
      const stop = a.transport.stop();
      await harness.settle(Promise.all([start, stop]));
      const b = await harness.start('b', { listen });
      const c = await harness.start('c');
      assert.equal(a.transport.send(c.address, encodeUtf8('no'), 'user'), false);
      await harness.link(c, b);
    },
  },
  {
    name: 'a transport can be stopped before start, stopped twice, and disposed',
    run: async (harness) => {
      const never = harness.make({ nodeId: 'never' });
      await harness.settle(never.transport.stop());
      const a = await harness.start('a');
      await harness.settle(Promise.all([a.transport.stop(), a.transport.stop()]));
      await harness.settle(a.transport.stop());
      await harness.settle(a.transport[Symbol.asyncDispose]());
    },
  },
  {
    name: 'a graceful stop delivers the accepted frames, and then both ends see link-down',
    run: withLinkedPair(async (a, b, harness) => {
      for (let number = 0; number < 100; number += 1) {
        assert.equal(a.transport.send(b.address, encodeUtf8(`frame ${number}`), 'user'), true);
      }
      await harness.settle(a.transport.stop({ deadlineMs: 2_000 }));
      await harness.eventually(() => b.links().includes('-a#1'), 'link-down at the peer');
      assert.equal(b.frames().length, 100);
      assert.equal(b.log.at(-1)?.kind, 'down', 'no event may follow link-down');
      assert.deepEqual(a.links(), ['+b#1', '-b#1']);
    }),
  },
  {
    name: 'a transport rejects frames after stop and no longer calls its listeners',
    run: withLinkedPair(async (a, b, harness) => {
      await harness.settle(a.transport.stop());
      const received = a.log.length;
      assert.equal(a.transport.send(b.address, encodeUtf8('late'), 'user'), false);
      a.transport.broadcast(encodeUtf8('late'), 'user');
      b.transport.send(b.log[0]?.peer.address ?? b.address, encodeUtf8('to a stopped node'), 'user');
      await harness.fixture.pass(100);
      assert.equal(a.log.length, received);
      assert.deepEqual(b.frames(), []);
    }),
  },
  {
    name: 'a stop with a deadline resolves even if queued frames cannot be delivered',
    run: async (harness) => {
      const a = await harness.start('a', { timing: { maxRetries: 1_000, retryDelayMs: 1_000 } });
      const unreachable = await harness.unusedAddress();
      for (let number = 0; number < 10; number += 1)
        a.transport.send(unreachable, encodeUtf8('waits'), 'user');
      await harness.settle(a.transport.stop({ deadlineMs: 50 }));
    },
  },
  {
    name: 'an unsubscribed listener is no longer called, while the other listeners are',
    run: withLinkedPair(async (a, b, harness) => {
      const received: string[] = [];
      const unsubscribeFrames = b.transport.receive(() => received.push('frame'));
      const unsubscribeLinks = b.transport.onLink(() => received.push('link'));
      assert.deepEqual(received, ['link']);
      unsubscribeFrames();
      unsubscribeFrames();
      unsubscribeLinks();
      unsubscribeLinks();
      a.transport.send(b.address, encodeUtf8('one'), 'user');
      await harness.eventually(() => b.frames().length === 1, 'the frame');
      await harness.settle(a.transport.stop());
      await harness.eventually(() => b.links().includes('-a#1'), 'link-down');
      assert.deepEqual(received, ['link']);
    }),
  },
  {
    name: 'a listener can unsubscribe while it is called, and two subscriptions of one function are independent',
    run: withLinkedPair(async (a, b, harness) => {
      const received: string[] = [];
      const unsubscribe = b.transport.receive(() => {
        received.push('once');
        unsubscribe();
      });
      const both = (): void => void received.push('both');
      const unsubscribeFirst = b.transport.receive(both);
      b.transport.receive(both);
      unsubscribeFirst();
      a.transport.send(b.address, encodeUtf8('one'), 'user');
      a.transport.send(b.address, encodeUtf8('two'), 'user');
      await harness.eventually(() => b.frames().length === 2, 'both frames');
      assert.deepEqual(received, ['once', 'both', 'both']);
    }),
  },
  {
    name: 'a listener added during a link notification is notified of that link exactly once',
    run: async (harness) => {
      const [a, b] = [await harness.start('a'), await harness.start('b')];
      const received: string[] = [];
      a.transport.onLink((_, isUp) => {
        a.transport.onLink((peer, up) =>
          received.push(`${isUp ? 'early' : 'late'} ${up ? '+' : '-'}${peer.nodeId}`),
        );
      });
      await harness.link(a, b);
      assert.deepEqual(received, ['early +b']);
      await harness.settle(b.transport.stop());
      await harness.eventually(() => a.links().includes('-b#1'), 'link-down');
      assert.deepEqual(received, ['early +b', 'early -b']);
    },
  },
];
