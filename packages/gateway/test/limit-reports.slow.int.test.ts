import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { subprotocol } from '@actor/client/wire';
import { protocol, silentLogger, tell } from '@actor/core';
import { ViewReader } from '@actor/core/internal';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { PendingDecisions } from '../src/access/pending-decisions.ts';
import { type Limit, limitNames, Limits } from '../src/limits.ts';
import { type GatewayOptions, gatewayOptions } from '../src/options.ts';
import { gatewayIdOfSession } from '../src/sessions/sessions.ts';
import { call, waitOptions, post, raw, requestText } from './http.int.ts';
import { exposeList } from './list-world.ts';
import { prices } from './room.ts';
import { startGateway } from './gateway-server.int.ts';
import { numbers, World } from './world.ts';

type Options = Partial<GatewayOptions>;
type Scenario<T> = readonly [limit: Limit, options: Options, cause: (subject: T) => Promise<unknown>];
type Served = Awaited<ReturnType<typeof startGateway>>;

const ask = (id: number, m: string, p?: unknown) => ({ ask: id, to: 'room', m, p });
const lines = (id: number) => ({ stream: id, to: 'room', m: 'lines', p: { after: 0 } });
const topics = [1, 2].map((id) => ({ subscribe: id, to: `prices/${id}` }));
const large = 'x'.repeat(70_000);
const deep: unknown = JSON.parse('['.repeat(40) + ']'.repeat(40));

const sending =
  (...frames: readonly (Record<string, unknown> | string)[]) =>
  async (world: World) =>
    (await world.raw()).say(...frames);
const watchingTwoViews = (world: World) => {
  exposeList(world);
  return sending(...['texts', 'items'].map((name, id) => ({ stream: id, to: 'list', m: `view:${name}` })))(
    world,
  );
};
const twoSessions = async (world: World) => [await world.raw(), await world.raw()];

/** Returns a hello frame that resumes a session of node a, and routes new connections to node b. */
async function resumingElsewhere(world: World) {
  const { session } = await world.raw();
  world.internet.only = 'b';
  return { hello: 1, token: 'eve', session, seen: 0 };
}

const overWebSocket: readonly Scenario<World>[] = [
  ['callsPerSecond', { callsPerSecond: 1 }, sending(ask(1, 'me'), ask(2, 'me'))],
  ['openCallsMax', { openCallsMax: 1 }, sending(ask(1, 'wait', 500), ask(2, 'me'))],
  ['openCallsMax', { openCallsMax: 1 }, sending(lines(1), lines(2))],
  ['topicsMax', { topicsMax: 1 }, sending(...topics)],
  ['nodeTopicsMax', { nodeTopicsMax: 1 }, sending(...topics)],
  ['viewsMax', { viewsMax: 1 }, watchingTwoViews],
  ['subjectViewsMax', { subjectViewsMax: 1 }, watchingTwoViews],
  ['nodeViewsMax', { nodeViewsMax: 1 }, watchingTwoViews],
  [
    'replyHoldMs',
    {},
    async (world) => {
      exposeList(world);
      const eve = await world.raw();
      await eve.say({ stream: 1, to: 'list', m: 'view:texts' });
      vi.spyOn(ViewReader.prototype, 'position').mockReturnValue(new Promise(() => {}));
      await eve.say({ ask: 2, to: 'list', m: 'add', p: 'pen' });
      await world.pass(1_000);
    },
  ],
  ['sessionMaxBytes', { sessionMaxBytes: 65_536 }, sending(ask(1, 'echo', large))],
  [
    'sessionMaxBytes',
    { sessionMaxBytes: 65_536 },
    async (world) => {
      await sending({ subscribe: 1, to: 'prices' })(world);
      world.node('a').publish(prices, { cents: 1, pad: large });
    },
  ],
  [
    'subjectMaxBytes',
    { sessionMaxBytes: 100_000, subjectMaxBytes: 100_000 },
    async (world) => {
      world.controls.raw = large;
      for (const eve of await twoSessions(world)) await eve.say(ask(1, 'raw'));
    },
  ],
  ['subjectSessionsMax', { subjectSessionsMax: 1 }, twoSessions],
  ['sessionsMax', { sessionsMax: 1 }, twoSessions],
  ['handshakesMax', { handshakesMax: 1 }, async (world) => [await world.raw({}), await world.raw({})]],
  ['askMaxMs', { askMaxMs: 50 }, sending(ask(1, 'wait', 500))],
  ['resumeMs', { resumeMs: 100 }, async (world) => (await world.raw()).wire.cut()],
  ['helloMaxBytes', {}, (world) => world.raw({ hello: 1, token: large })],
  ['helloMs', {}, (world) => world.raw({}).then(() => world.pass(5_000))],
  ['controlFramesPerSecond', {}, sending(...numbers(10_100).map(() => '{"seen":0}'))],
  ['nameMaxChars', {}, sending({ ...ask(1, 'me'), key: large })],
  ['payloadDepthMax', {}, sending(ask(1, 'echo', deep))],
  [
    'decisionMs',
    {},
    async (world) => {
      world.allows = () => world.controls.pause(6_000);
      await sending(ask(1, 'me'))(world);
      await world.pass(5_000);
    },
  ],
  [
    'authenticateMs',
    {},
    async (world) => {
      world.authenticate = () => new Promise(() => {});
      await world.raw();
      await world.pass(5_000);
    },
  ],
  [
    'unreadMaxBytes',
    {},
    async (world) => {
      const eve = await world.raw();
      await eve.say({ subscribe: 1, to: 'prices' });
      eve.wire.stall();
      for (const _ of numbers(5)) world.node('a').publish(prices, { cents: 1, pad: large });
    },
  ],
  [
    'outageMaxMs',
    { recheckMs: 100_000, beatMs: 3_600_000 },
    async (world) => {
      await world.raw();
      world.authenticate = () => Promise.reject(new Error('The provider is down.'));
      await world.pass(1_020_000);
    },
  ],
  [
    'windowBytes',
    {},
    async (world) => {
      world.allows = () => world.controls.pause(100);
      await sending(...[1, 2, 3].map((id) => ask(id, 'echo', large)))(world);
    },
  ],
  [
    'relayOpenMs',
    {},
    async (world) => {
      const hello = await resumingElsewhere(world);
      world.simulation.kill('a');
      await world.raw(hello);
      await world.pass(2_000);
    },
  ],
  [
    'relayRecheckMs',
    {},
    async (world) => {
      vi.spyOn(PendingDecisions.prototype, 'recheck')
        .mockResolvedValueOnce()
        .mockReturnValue(new Promise(() => {}));
      await world.failure(world.service().recheck('eve'));
    },
  ],
  [
    'relayMailboxMax',
    {},
    async (world) => {
      const { session } = await world.raw();
      const Relay = protocol('cluster-gateway', { carry: tell<object>() });
      const relay = world.node('a').ref(Relay, `memory://a.test:1/gateway-${gatewayIdOfSession(session)}`);
      for (let at = 0; at <= 100_000; at += 1) relay.tell.carry({ closed: 1_000 });
    },
  ],
  [
    'readyHoldMs',
    {},
    async (world) => {
      await world.start('b');
      await world.pass(1_000);
      world.simulation.kill('b');
      await sending({ subscribe: 1, to: 'prices' }, ask(2, 'me'))(world);
    },
  ],
  [
    'relayQueueMaxBytes',
    {},
    async (world) => {
      const eve = await world.raw(await resumingElsewhere(world));
      world.simulation.kill('a');
      await eve.say(...numbers(20).map((id) => ask(Number(id), 'echo', large)));
    },
  ],
];

async function socketTo(url: string, options: { autoPong?: boolean } = {}): Promise<WebSocket> {
  const socket = new WebSocket(url.replace('http', 'ws'), subprotocol, options).on('error', () => {});
  onTestFinished(() => socket.terminate());
  await once(socket, 'open');
  return socket;
}

const openStream = ({ url }: Served) => raw(url, requestText('/stream/room/lines', '{"after":0}'));
const burst = ({ url }: Served) => raw(url, requestText('/call/room/me').repeat(10));

const overRealServer: readonly Scenario<Served>[] = [
  ['frameMaxBytes', {}, async ({ url }) => (await socketTo(url)).send(large)],
  ['frameMaxBytes', {}, ({ url }) => call(`${url}/call/room/echo`, JSON.stringify(large))],
  ['beatMs', { beatMs: 200 }, ({ url }) => socketTo(url, { autoPong: false })],
  ['callsPerSecond', { callsPerSecond: 1 }, burst],
  ['handshakesMax', { handshakesMax: 1 }, burst],
  [
    'openCallsMax',
    { openCallsMax: 1 },
    async (server) => [await openStream(server), await openStream(server)],
  ],
  ['askMaxMs', { askMaxMs: 10 }, ({ url }) => call(`${url}/call/room/wait`, '60000')],
  [
    'askMaxMs',
    { askMaxMs: 10 },
    ({ url }) => raw(url, requestText('/call/room/say', '', 'content-length: 9\r\n')),
  ],
  [
    'sessionMaxBytes',
    { sessionMaxBytes: 65_536 },
    ({ url, controls }) => ((controls.raw = large), call(`${url}/call/room/raw`)),
  ],
  [
    'errorReadMs',
    {},
    // The error can't be sent before the reply to the first request.
    ({ url }) => {
      const slow = requestText(
        '/call/room/wait',
        '60000',
        'content-length: 5\r\nactor-timeout-ms: 60000\r\n',
      );
      return raw(url, slow + requestText('/nowhere'));
    },
  ],
  ['nameMaxChars', {}, ({ url }) => post(`${url}/call/room/me`, '', { 'actor-key': 'x'.repeat(300) })],
  ['payloadDepthMax', {}, ({ url }) => call(`${url}/call/room/echo`, JSON.stringify(deep))],
];

/** Returns a function that lists the limits that have been hit since this call. */
function watchHits(): () => Limit[] {
  const hit = vi.spyOn(Limits.prototype, 'recordHit');
  return () => [...new Set(hit.mock.calls.map(([limit]) => limit))];
}

afterEach(() => void vi.restoreAllMocks());

describe('limit reports', () => {
  test.each(overWebSocket)(
    'hitting the limit %s in a WebSocket session is reported (%#)',
    async (limit, options, cause) => {
      const world = await World.of(limit.startsWith('relay') ? 'ab' : 'a', options);
      world.internet.only = 'a';
      const hits = watchHits();
      await cause(world);
      await world.pass(500);
      expect(hits()).toEqual([limit]);
    },
  );

  test.each(overRealServer)(
    'hitting the limit %s on an HTTP server is reported (%#)',
    async (limit, options, cause) => {
      const server = await startGateway(options);
      const hits = watchHits();
      await cause(server);
      await vi.waitFor(() => expect(hits()).toContain(limit), waitOptions);
    },
  );
});

test('every numeric limit option has a test in this file', () => {
  const notLimits = new Set(['recheckMs']);
  const tested = new Set<string>([...overWebSocket, ...overRealServer].map(([limit]) => limit));
  const untested = Object.entries(gatewayOptions.read({ authenticate: () => undefined }))
    .filter(([name, value]) => typeof value === 'number' && !notLimits.has(name) && !tested.has(name))
    .map(([name]) => name);
  expect(untested).toEqual([]);
});

test('every gateway limit is used in the source code', () => {
  const read = (path: string): string => readFileSync(new URL(`../${path}`, import.meta.url), 'utf8');
  const files = readdirSync(new URL('../src', import.meta.url), { recursive: true, encoding: 'utf8' });
  const source = files.flatMap((file) => (file.endsWith('.ts') ? [read(`src/${file}`)] : [])).join();
  expect(limitNames.filter((name) => !source.includes(`'${name}'`))).toEqual([]);
});

test('every limit hit is counted, and each limit is logged at most once a minute', () => {
  let nowMs = 0;
  const [add, warn] = [vi.fn<() => void>(), vi.fn<() => void>()];
  const part = {
    runtime: { monotonicMs: () => nowMs },
    logger: { ...silentLogger, warn },
    metrics: { counter: () => ({ add }) },
  };
  const limits = new Limits(part as never, gatewayOptions.read({ authenticate: () => undefined }));
  for (; nowMs <= 60_000; nowMs += 20_000) limits.recordHit('callsPerSecond', { subject: 'ada' });
  limits.recordHit('topicsMax');
  const labelsOf = (limit: Limit) => [1, { path: '/actors', limit }];
  expect(add.mock.calls).toEqual([
    ...numbers(4).map(() => labelsOf('callsPerSecond')),
    labelsOf('topicsMax'),
  ]);
  expect(warn.mock.calls).toMatchObject([
    [
      { limit: 'callsPerSecond', max: 100, hits: 1, subject: 'ada' },
      expect.stringContaining('callsPerSecond'),
    ],
    [{ limit: 'callsPerSecond', hits: 3 }, expect.any(String)],
    [{ limit: 'topicsMax', hits: 1 }, expect.stringContaining('topicsMax')],
  ]);
});
