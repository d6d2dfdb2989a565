import { type ActorRef, type Member, protocol, silentLogger } from '@actor/core';
import { type Channel, type PeerIdentity } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { beforeEach, describe, expect, test } from 'vitest';
import { Handshakes } from '../../src/clustering/remoting/handshakes.ts';
import { servicesProtocol } from '../../src/clustering/services/announcement.ts';
import { Directory } from '../../src/clustering/services/directory.ts';
import { DirectorySync } from '../../src/clustering/services/directory-sync.ts';
import { Registrations } from '../../src/clustering/services/registrations.ts';

const Cart = protocol('cart', {});
const member = (nodeId: string, incarnation = 1): Member => ({
  nodeId,
  incarnation,
  version: 0,
  status: 'alive',
  metadata: {},
  address: { host: nodeId, port: 1 },
});
const changes = [{ number: 1, offer: { key: 'cart/carts', path: 'one', uid: 7 } }];
const cartsFor = (incarnation: number): Uint8Array =>
  servicesProtocol.encode({ type: 'announcement', number: 1, changes, incarnation }, 'current');
const carts = cartsFor(1);

let simulation: Simulation;
let members: readonly Member[];
/** The messages that were sent, with their times. */
let sent: { readonly atMs: number; readonly to: string; readonly type: string; readonly number: number }[];
let sync: DirectorySync;
let directory: Directory;
let registrations: Registrations;
let receive: (from: PeerIdentity, bytes: Uint8Array) => void;

beforeEach(() => {
  simulation = new Simulation();
  members = [member('a'), member('b')];
  sent = [];
  const ref = (_: unknown, address: string): ActorRef => ({ address }) as ActorRef;
  directory = new Directory({ ref });
  const system = { origin: 'tcp://a:1', watch: () => () => {} };
  registrations = new Registrations({ system, nodeId: 'a', directory, max: 3 });
  const channel: Partial<Channel> = {
    send(to, bytes) {
      const { type, number } = servicesProtocol.decode(bytes, 'a');
      return sent.push({ atMs: Math.round(simulation.nowMs), to, type, number }) > 0;
    },
    onLink: () => () => {},
    receive(listener) {
      receive = listener;
      return () => {};
    },
  };
  const topics = {
    hasPublished: false,
    hasSubscribers: false,
    isTopic: () => false,
    stopWaitingForMember() {},
    peerGone() {},
    reportTopicGap() {},
  };
  sync = new DirectorySync({
    nodeId: 'a',
    scheme: 'tcp',
    channel: () => channel as Channel,
    handshakes: new Handshakes(),
    directory,
    registrations,
    topics,
    membership: { members: () => members },
    runtime: simulation.runtime('a'),
    logger: silentLogger,
  });
});

const register = (path: string): void => {
  const ref = { address: `tcp://a:1/${path}`, path, uid: 1, protocolName: 'cart' } as ActorRef;
  registrations.add('carts', ref);
};
const found = (): readonly string[] => directory.find('carts', Cart).map(({ address }) => address);

describe('a member that does not answer', () => {
  test('an announcement is resent with backoff to a silent member, until the member is gone', async () => {
    sync.syncMembers();
    register('one');
    await simulation.advance(20_000);
    expect(sent.map(({ atMs }) => atMs)).toEqual([0, 200, 600, 1_400, 3_000, 6_200, 11_200, 16_200]);
    members = [member('a')];
    sync.syncMembers();
    await simulation.advance(20_000);
    expect(sent).toHaveLength(8);
  });

  test('a node without registrations sends no announcements', async () => {
    sync.syncMembers();
    await simulation.advance(20_000);
    expect(sent).toEqual([]);
    await sync.withdrawAllRegistrations();
  });
});

test('a node rejects registrations beyond its limit', () => {
  for (const path of ['one', 'two', 'three']) register(path);
  expect(() => register('four')).toThrow(/already has 3 registered actors/);
  register('one');
});

describe('incoming announcements', () => {
  test('a member’s announcement makes its actors findable, and each duplicate is acknowledged', () => {
    receive(member('b'), carts);
    receive(member('b'), carts);
    expect(found()).toEqual(['tcp://b:1/one']);
    expect(sent.map(({ type, number }) => `${type} ${number}`)).toEqual(['receipt 1', 'receipt 1']);
  });

  test.each([
    ['from a non-member', member('c'), carts],
    ['from another incarnation of a member', member('b', 2), carts],
    ['from the node itself', member('a'), carts],
    ['that is malformed', member('b'), Uint8Array.of(1, 0, 1, 9)],
  ])('an announcement %s is ignored and not acknowledged', (_, from, bytes) => {
    receive(from, bytes);
    expect(found()).toEqual([]);
    expect(sent).toEqual([]);
  });

  test('a restarted node ignores an announcement that was addressed to its previous incarnation', () => {
    members = [member('a', 2), member('b')];
    receive(member('b'), cartsFor(1));
    expect(sent).toEqual([]);
    receive(member('b'), cartsFor(2));
    expect(found()).toEqual(['tcp://b:1/one']);
  });

  test('stopping the sync removes other members’ registrations and keeps the local ones', () => {
    receive(member('b'), carts);
    register('two');
    sync.stop();
    expect(found()).toEqual(['two']);
  });
});
