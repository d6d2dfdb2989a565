// The cases that must pass both with `testClient` and on real sockets.
import { type Client, reliable } from '@actor/client';
import { live } from '@actor/client/live';
import { presence } from '@actor/client/presence';
import type { TestClient, TestClientOptions } from '@actor/testkit/client';
import { expect } from 'vitest';
import { collectStream } from '../world.ts';
import { type Club, clubGateway, type Member, type People } from './club.ts';

export interface Setup {
  readonly app: Club;
  readonly connect: (options: TestClientOptions) => Promise<TestClient>;
  readonly now: () => number;
  readonly sleep: (ms: number) => Promise<void>;
}

const beatMs = 1_500;
const resumeMs = 3_000;
/** How late a busy machine may be. It is below the differences between the expected times. */
const slackMs = 1_400;
export const createGateway = clubGateway({ beatMs, resumeMs, path: '/club', frameMaxBytes: 100_000 });

export const memberOf = (client: Client, key = 'ada') => client.ref<typeof Member>('member', key);
const codeOf = (call: Promise<unknown>) => call.catch((error: { code: string }) => error.code);

/** Resolves with the time until `read` returns the value. */
async function until({ now, sleep }: Setup, read: () => unknown, value: unknown): Promise<number> {
  const startMs = now();
  while ((await read()) !== value && now() - startMs < 20_000) await sleep(20);
  expect(await read()).toBe(value);
  return now() - startMs;
}

const streamEnds =
  (fault: 'close' | 'reset' | 'silence', resumes: boolean, minMs: number, maxMs = minMs) =>
  async (setup: Setup) => {
    const ada = await setup.connect({ token: 'ada' });
    const seat = () => setup.app.members.get('ada').ask.seat();
    collectStream(memberOf(ada).stream.attend(undefined, resumes ? { resume: () => {} } : {}));
    await until(setup, seat, 'taken');
    if (fault === 'close') void ada.close();
    else ada.network[fault]();
    const tookMs = await until(setup, seat, 'away');
    expect(tookMs).toBeGreaterThan(minMs - 200);
    expect(tookMs).toBeLessThan(maxMs + slackMs);
  };

const presenceFollows = (fault: 'reset' | 'silence') => async (setup: Setup) => {
  const [ada, bob] = [await setup.connect({ token: 'ada' }), await setup.connect({ token: 'bob' })];
  const join = (client: Client) => presence(client.ref<typeof People>('people'), {});
  let names: string | undefined;
  join(ada).subscribe(() => {});
  join(bob).subscribe(({ value }) => (names = value?.map(({ subject }) => subject).join()));
  await until(setup, () => names, 'ada,bob');
  ada.network[fault]();
  await until(setup, () => names, 'bob');
  ada.network.restore();
  await until(setup, () => names, 'ada,bob');
};

export const cases: Readonly<Record<string, (setup: Setup) => Promise<void>>> = {
  async 'the gateway checks the user, the key, the message and the payload'({ connect }) {
    const ada = await connect({ token: 'ada' });
    expect(await memberOf(ada).ask.add(1)).toBe(1);
    expect(await codeOf(memberOf(await connect({})).ask.add(1))).toBe('ACTOR_UNAUTHENTICATED');
    expect(await codeOf(memberOf(ada, 'bob').ask.add(1))).toBe('ACTOR_FORBIDDEN');
    expect(await codeOf(memberOf(ada).ask.seat())).toBe('ACTOR_UNKNOWN_MESSAGE');
    expect(await codeOf(memberOf(ada).ask.add(0.5))).toBe('ACTOR_PAYLOAD_INVALID');
  },
  async 'a cookie authenticates a page of the own site, and another site is refused'(setup) {
    const headers = { Cookie: 'user=ada' };
    expect(await memberOf(await setup.connect({ headers })).ask.add(1)).toBe(1);
    const other = await setup.connect({ headers: { ...headers, origin: 'https://other.test' } });
    void codeOf(memberOf(other).ask.add(1, { timeoutMs: 1_000 }));
    await until(setup, () => /\(.*403/.test(other.lastError?.message ?? ''), true);
  },
  async 'frames of every size arrive intact, up to the limit'({ connect }) {
    const { ask } = memberOf(await connect({ token: 'ada' }));
    for (const text of ['é', 'é'.repeat(100), 'é'.repeat(40_000), 'the end'])
      expect(await ask.repeat([text, 5])).toBe(text.repeat(5));
    expect(await codeOf(ask.repeat(['x'.repeat(100_000), 1]))).toBe('ACTOR_FRAME_TOO_LARGE');
  },
  async 'a view keeps its value during a reset, and catches up'(setup) {
    const ada = await setup.connect({ token: 'ada' });
    let shown = '';
    live(memberOf(ada))
      .points()
      .subscribe(({ status, value }) => (shown = `${status} ${value}`));
    await until(setup, () => shown, 'live 0');
    ada.network.reset();
    await setup.app.members.get('ada').ask.add(5);
    await until(setup, () => shown, 'stale 0');
    ada.network.restore();
    await until(setup, () => shown, 'live 5');
  },
  async 'a reliable ask outlasts its session, and takes effect once'({ connect, sleep }) {
    const ada = await connect({ token: 'ada' });
    await memberOf(ada).ask.add(1);
    const reply = reliable(memberOf(ada)).ask.add(10, { key: 'once' });
    ada.network.reset();
    await sleep(resumeMs + 200);
    ada.network.restore();
    expect([await reply, await reliable(memberOf(ada)).ask.add(10, { key: 'once' })]).toEqual([11, 11]);
  },
  async 'neither idleness nor a short silence breaks the connection or the order'({ app, connect, sleep }) {
    const ada = await connect({ token: 'ada' });
    const statuses: string[] = [];
    await memberOf(ada).ask.add(0);
    ada.onStatus((status) => statuses.push(status));
    ada.network.silence();
    const replies = Promise.all([1, 2, 3].map((points) => memberOf(ada).ask.add(points)));
    await sleep(200);
    expect(await app.members.get('ada').ask.add(0)).toBe(0);
    ada.network.restore();
    await sleep(2 * beatMs);
    expect([await replies, statuses]).toEqual([[1, 3, 6], []]);
  },
  'a user leaves the presence list after a reset, and returns': presenceFollows('reset'),
  'a user leaves the presence list in silence, and returns': presenceFollows('silence'),
  'close() ends a stream at once': streamEnds('close', false, 0),
  'a reset ends a resumable stream at once': streamEnds('reset', true, 0),
  'a reset ends another stream after resumeMs': streamEnds('reset', false, resumeMs),
  'silence ends a resumable stream within two beats': streamEnds('silence', true, beatMs, 2 * beatMs),
};
