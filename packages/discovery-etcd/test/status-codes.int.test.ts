// Tests how the discovery treats the status codes of etcd's members. The members are stand-ins, because the code
// with which a learner rejects a request depends on the version of etcd.

import grpc from '@grpc/grpc-js';
import { afterEach, expect, test } from 'vitest';
import { clock, failureOf, Nodes } from './nodes.int.ts';

const { FAILED_PRECONDITION, INVALID_ARGUMENT, UNAVAILABLE } = grpc.status;
const auth = { username: 'shop', password: 'secret' };
const firstHostFirst = Object.create(clock, { random: { value: () => 0 } }) as typeof clock;
const nodes = new Nodes();
const servers: grpc.Server[] = [];
afterEach(async () => {
  await nodes.stop();
  for (const server of servers.splice(0)) server.forceShutdown();
});

const same = (bytes: Buffer): Buffer => bytes;
/** A RangeResponse that has only a header with revision 1. */
const emptyListing = Buffer.of(0x0a, 2, 0x18, 1);

/** Starts a member that rejects logins, and optionally listings, with the given codes. Its errors have no text. */
async function member(codes: { readonly login: number; readonly list?: number }): Promise<string> {
  const server = new grpc.Server();
  servers.push(server);
  const serve = (path: string, code: number | undefined): void => {
    const handler: grpc.handleUnaryCall<Buffer, Buffer> = (_, reply) =>
      reply(code === undefined ? null : { code, details: '' }, emptyListing);
    server.register(path, handler, same, same, 'unary');
  };
  serve('/etcdserverpb.Auth/Authenticate', codes.login);
  serve('/etcdserverpb.KV/Range', codes.list);
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    ),
  );
  return `http://127.0.0.1:${port}`;
}

const learner = (code: number): Promise<string> => member({ login: code, list: code });
const voterWithoutAuthentication = (): Promise<string> => member({ login: FAILED_PRECONDITION });

test.each([
  ['3.5', 'without', UNAVAILABLE, {}],
  ['3.6', 'without', FAILED_PRECONDITION, {}],
  ['3.6', 'with', FAILED_PRECONDITION, { auth }],
])('a learner of etcd %s is skipped by a client %s credentials', async (_, __, code, options) => {
  const hosts = [await learner(code), await voterWithoutAuthentication()];
  const discovery = nodes.make('a', { hosts, ...options }, firstHostFirst);
  await discovery.start();
  expect(await discovery.discover()).toEqual([]);
});

test('a learner as the only host counts as an unavailable etcd', async () => {
  const discovery = nodes.make('a', { hosts: await learner(FAILED_PRECONDITION), auth });
  await discovery.start();
  expect(await failureOf(discovery.discover())).toMatchObject({ code: 'ACTOR_DISCOVERY_UNAVAILABLE' });
});

test('credentials are accepted while authentication is disabled', async () => {
  const discovery = nodes.make('a', { hosts: await voterWithoutAuthentication(), auth });
  await discovery.start();
  expect(await discovery.discover()).toEqual([]);
});

test('wrong credentials fail the start, even if a learner is tried first', async () => {
  const hosts = [await learner(FAILED_PRECONDITION), await member({ login: INVALID_ARGUMENT })];
  expect(await failureOf(nodes.make('a', { hosts, auth }, firstHostFirst).start())).toMatchObject({
    code: 'ACTOR_UNAUTHENTICATED',
    details: { host: hosts[1], username: 'shop' },
  });
});
