import type { AskSpec, Protocol, ViewSpec } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test, vi } from 'vitest';
import { fetchClient, type FetchClientOptions } from '../src/fetch/index.ts';
import { protocolVersion } from '../src/wire/frames.ts';

type Wallet = Protocol<{ pay: AskSpec<unknown, number>; balance: ViewSpec<void, number> }>;

const never = (): Promise<never> => new Promise(() => {});
const offline = (): Promise<never> => Promise.reject(new TypeError('fetch failed'));
const failing = (code: string, status: number) => () =>
  Response.json({ code, outcome: 'none', retryable: status === 503 || status === 429 }, { status });

const replying = (actorReply: unknown) => () => Response.json({ actorReply });
const unknownRoute = failing('ACTOR_UNKNOWN_MESSAGE', 404);

/** Creates a ref whose requests get these responses in turn, and then none. */
function setUp(responses: (() => Response | Promise<Response>)[], more: Partial<FetchClientOptions> = {}) {
  const simulation = new Simulation();
  const runtime = simulation.runtime('client');
  const requests: RequestInit[] = [];
  const suffixes: unknown[] = [];
  const fetch = async (url: string, init: RequestInit) => {
    suffixes.push(url.split('.').at(-1));
    return (responses[requests.push(init) - 1] ?? never)();
  };
  const ref = fetchClient({ url: 'http://shop.test/actors', fetch, runtime, ...more }).ref<Wallet>('wallet');
  const settle = (call: Promise<unknown>) => simulation.settle(call.catch((error: unknown) => error));
  return { ref, requests, suffixes, runtime, settle };
}

test('a plain ask is sent once, and its outcome is unknown if the response is lost', async () => {
  const { ref, settle } = setUp([offline]);
  expect(await settle(ref.ask.pay(1))).toMatchObject({ code: 'ACTOR_LINK_LOST', outcome: 'unknown' });
});

test('the outcome of a reliable ask stays unknown once an attempt may have run', async () => {
  const forbidden = failing('ACTOR_FORBIDDEN', 403);
  const { ref, settle } = setUp([failing('ACTOR_NO_ROUTE', 503), forbidden, offline, forbidden]);
  for (const outcome of ['none', 'unknown'])
    expect(await settle(ref.reliable.ask.pay(1))).toMatchObject({ code: 'ACTOR_FORBIDDEN', outcome });
});

test('the timeout ends a request or a token function that hangs', async () => {
  const [sent, unsent] = [setUp([]), setUp([], { token: never })];
  expect(await sent.settle(sent.ref.ask.pay(1))).toMatchObject({
    code: 'ACTOR_ASK_TIMEOUT',
    outcome: 'unknown',
  });
  expect(sent.requests[0]?.signal?.aborted).toBe(true);
  expect(await unsent.settle(unsent.ref.ask.pay(1))).toMatchObject({
    code: 'ACTOR_ASK_TIMEOUT',
    outcome: 'none',
  });
});

test('a call rejects with the reason of its signal', async () => {
  const controller = new AbortController();
  const { ref, runtime, settle } = setUp([offline]);
  runtime.after(10, () => controller.abort('enough'));
  expect(await settle(ref.reliable.ask.pay(1, { signal: controller.signal }))).toBe('enough');
});

test('a process that was suspended beyond the timeout does not repeat the call', async () => {
  const { ref, runtime, requests, settle } = setUp([offline]);
  runtime.after(10, () => runtime.jump(3_600_000));
  expect(await settle(ref.reliable.ask.pay(1))).toMatchObject({
    code: 'ACTOR_ASK_TIMEOUT',
    outcome: 'unknown',
  });
  expect(requests).toHaveLength(1);
});

test('a rejected token is replaced once', async () => {
  const rejected = failing('ACTOR_UNAUTHENTICATED', 401);
  const { ref, requests, settle } = setUp([rejected, rejected], {
    token: (rejection?: unknown) => (rejection ? 'new' : 'old'),
  });
  expect(await settle(ref.ask.pay(1))).toMatchObject({ code: 'ACTOR_UNAUTHENTICATED', outcome: 'none' });
  expect(requests.map(({ headers }) => headers)).toMatchObject([
    { authorization: 'Bearer old' },
    { authorization: 'Bearer new' },
  ]);
});

test('a reliable call outlives several tokens', async () => {
  const expiry = [offline, failing('ACTOR_UNAUTHENTICATED', 401)];
  const { ref, settle } = setUp([...expiry, ...expiry, replying(5)], { token: () => 'fresh' });
  expect(await settle(ref.reliable.ask.pay(1))).toBe(5);
});

test('a wrong option, url or payload fails without a retry', async () => {
  expect(() => setUp([], { tokn: 'a' } as never)).toThrow('tokn is not an option');
  await expect(setUp([], { url: '/actors' }).ref.ask.pay(1)).rejects.toThrow('url must start');
  const { ref, settle } = setUp([() => new Response('<html>')]);
  expect(await settle(ref.reliable.ask.pay(never))).toMatchObject({ code: 'ACTOR_NOT_SERIALIZABLE' });
  expect(await settle(ref.reliable.ask.pay(1))).toMatchObject({ retryable: false, details: { status: 200 } });
});

test('a key that a header cannot carry is rejected with the cause', async () => {
  const { ref, settle } = setUp([]);
  expect(await settle(ref.reliable.ask.pay(1, { key: '😀'.slice(0, 1) }))).toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    message: expect.stringContaining('lone surrogate'),
  });
});

test.each([{ id: 1 }, null, 7])('the key %j is rejected, because it is not a string', async (key) => {
  const { ref, requests, settle } = setUp([]);
  expect(await settle(ref.reliable.ask.pay(1, { key: key as never }))).toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    message: 'The key option must be a string.',
  });
  expect(requests).toEqual([]);
});

test('the key of a ref is rejected if it is not a string', async () => {
  const ref = fetchClient({ url: 'http://shop.test', fetch: never }).ref<Wallet>('wallet', {
    id: 1,
  } as never);
  await expect(ref.ask.pay(1)).rejects.toThrow('The key of a ref must be a string.');
});

test.each([
  ['a notice in JSON', () => Response.json({ status: 'maintenance' })],
  ['a 204', () => new Response(null, { status: 204 })],
  ['a bare value', () => Response.json(12)],
  ['a reply that was cut off', () => new Response('{"actorReply":12')],
])('%s is not a reply', async (_, response) => {
  const { ref, settle } = setUp([response, response, response]);
  for (const call of [ref.ask.pay, ref.reliable.ask.pay, () => ref.read.balance()])
    expect(await settle(call(1))).toMatchObject({ code: 'ACTOR_LINK_LOST', outcome: 'unknown' });
});

test('a call announces the version, and is not repeated if its route is unknown or the client is too old', async () => {
  const { ref, requests, suffixes, settle } = setUp([unknownRoute, failing('ACTOR_PROTOCOL_MISMATCH', 400)]);
  for (const code of ['ACTOR_UNKNOWN_MESSAGE', 'ACTOR_PROTOCOL_MISMATCH'])
    expect(await settle(ref.reliable.ask.pay(1))).toMatchObject({ code, outcome: 'none' });
  expect(suffixes).toEqual(['enveloped', 'enveloped']);
  expect(requests[0]?.headers).toMatchObject({ 'actor-version': String(protocolVersion) });
});

test('a read stays out of the build of a Next.js page', async () => {
  const bailout = Object.assign(new Error('Dynamic server usage'), { digest: 'DYNAMIC_SERVER_USAGE' });
  const { ref, requests, runtime, settle } = setUp([() => Promise.reject(bailout)]);
  const clocks = [vi.spyOn(runtime, 'wallMs'), vi.spyOn(runtime, 'random')];
  expect(await settle(ref.read.balance())).toBe(bailout);
  expect(requests).toMatchObject([{ next: { revalidate: 0 } }]);
  for (const spy of clocks) expect(spy).not.toHaveBeenCalled();
});

test('a plain ask waits while its user is over a limit, but is not repeated after another rejection', async () => {
  const full = failing('ACTOR_SEND_QUEUE_FULL', 429);
  const { ref, settle } = setUp([
    full,
    full,
    replying(5),
    failing('ACTOR_NO_ROUTE', 503),
    ...Array(20).fill(full),
  ]);
  expect(await settle(ref.ask.pay(1))).toBe(5);
  for (const code of ['ACTOR_NO_ROUTE', 'ACTOR_SEND_QUEUE_FULL'])
    expect(await settle(ref.ask.pay(1))).toMatchObject({ code, outcome: 'none' });
});

test('a token function that fails is retried once the call may have run', async () => {
  const cause = new Error('The sign-in service is down.');
  const pay = (failsAt: (count: number) => boolean) => {
    let count = 0;
    const token = () => (failsAt((count += 1)) ? Promise.reject(cause) : 'fresh');
    const { ref, settle } = setUp([offline, failing('ACTOR_UNAUTHENTICATED', 401), replying(5)], { token });
    return settle(ref.reliable.ask.pay(1));
  };
  expect(await pay((count) => count === 1)).toBe(cause);
  expect(await pay((count) => count === 2)).toBe(5);
  expect(await pay((count) => count >= 2)).toMatchObject({
    code: 'ACTOR_UNAUTHENTICATED',
    outcome: 'unknown',
    cause,
  });
});

test('reliable asks that a full mailbox rejects retry in turn, and end with its error', async () => {
  const full = failing('ACTOR_MAILBOX_FULL', 503);
  const { ref, requests, settle } = setUp(Array.from({ length: 2_000 }, () => full));
  const calls = Array.from({ length: 200 }, () =>
    ref.reliable.ask.pay(1, { timeoutMs: 5_000 }).catch(({ code }) => code),
  );
  expect(await settle(Promise.all(calls).then((codes) => new Set(codes)))).toEqual(
    new Set(['ACTOR_MAILBOX_FULL']),
  );
  expect(requests.length).toBeLessThan(450);
});
