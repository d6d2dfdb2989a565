import { ActorError } from '@actor/core';
import { expect, test } from 'vitest';
import type { RaftRpc, RpcMethod } from '../../src/driver/rpc.ts';
import type { MembersOptions } from '../../src/driver/members.ts';
import { Members } from '../../src/driver/members.ts';
import { World } from './world.ts';

/** Creates a member that doesn't know its leader, and records the requests that it sends. */
function createLeaderlessMember() {
  const { simulation } = new World('');
  const runtime = simulation.runtime('c');
  const places = { 1: 'a:1/a', 2: 'b:1/b', 3: 'c:1/c' };
  const configuration = { voters: [1, 2, 3], learners: [], outgoing: [], places };
  const requests: string[] = [];
  let redirect = (): void => {};
  const call = (to: string, method: RpcMethod, _: unknown, { signal }: { signal?: AbortSignal }) => {
    requests.push(`${method} ${to}`);
    if (method === 'leave') return Promise.resolve(Uint8Array.of(1));
    return new Promise((_resolve, reject) => {
      signal?.addEventListener('abort', () => reject(signal.reason));
      redirect = () =>
        reject(new ActorError('ACTOR_NOT_LEADER', 'the leader is b', { details: { place: places[2] } }));
    });
  };
  const core = { role: 'follower', leader: 0, id: 3, lastIndex: 1, configuration };
  const members = new Members({
    group: { core: { ...core, committedConfiguration: configuration }, number: 0 },
    rpc: { call, linked: ['a', 'b'], isLinked: () => true } as unknown as RaftRpc,
    runtime,
    clusterId: 'x',
    place: places[3],
    electionTimeoutMs: 1_000,
    formerId: () => undefined,
    isPermanentObserver: () => false,
    isImpaired: () => false,
    logger: { debug: () => {} },
    addresses: { learn: () => {} },
  } as unknown as MembersOptions);
  return { members, simulation, requests, redirect: () => redirect() };
}

test('a join request follows a redirect to the leader', async () => {
  const { members, simulation, requests, redirect } = createLeaderlessMember();
  members.tick();
  redirect();
  await simulation.advance(1);
  expect(requests).toEqual([expect.stringContaining('join'), 'join b']);
});

test('a pending join request does not follow a redirect after the node has left', async () => {
  const { members, simulation, requests, redirect } = createLeaderlessMember();
  members.tick();
  await expect(simulation.settle(members.leave(1_000))).resolves.toBe(true);
  redirect();
  await simulation.advance(1);
  expect(requests).toEqual([expect.stringContaining('join'), expect.stringContaining('leave')]);
});
