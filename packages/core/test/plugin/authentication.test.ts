import { describe, expect, test } from 'vitest';
import type { Authenticate, Runtime } from '../../src/index.ts';
import { authenticated, credentialsOf, isOwnOrigin } from '../../src/internal/index.ts';

describe('credentials', () => {
  test.each([
    ['Bearer abc', 'abc'],
    ['bEARER   a b c', 'a b c'],
    ['Bearer ', undefined],
    ['Bearerabc', undefined],
    ['Basic abc', undefined],
    [['Bearer a', 'Bearer b'], undefined],
    [undefined, undefined],
  ])('the Authorization header %j yields the token %j', (authorization, token) => {
    expect(credentialsOf({ authorization }, { withCookies: false }).token).toBe(token);
  });

  test('cookies are parsed as browsers send them, whatever their names', () => {
    const cookie = ['a=1; b="x%20y";c=d==; a=2; nameless; =e; f=100%', '__proto__=p; g='];
    const { cookies } = credentialsOf({ cookie }, { withCookies: true });
    expect(JSON.stringify(cookies)).toBe('{"a":"1","b":"x y","c":"d==","f":"100%","__proto__":"p","g":""}');
    expect(Object.getPrototypeOf(cookies)).toBeNull();
  });

  test('credentialsOf omits both the parsed cookies and the raw cookie header if withCookies is false', () => {
    const credentials = credentialsOf({ cookie: 'a=1', host: 'shop' }, { withCookies: false });
    expect(credentials).toEqual({ token: undefined, cookies: {}, headers: { host: 'shop' } });
  });
});

test.each([
  ['https://shop.example', 'shop.example', true],
  ['https://shop.example', 'SHOP.example:443', true],
  ['http://shop.example', 'shop.example:80', true],
  ['http://[::1]:8080', '[::1]:8080', true],
  ['http://shop.example', 'shop.example:443', false],
  ['http://shop.example:8081', 'shop.example:8080', false],
  ['http://shop.example:8080', 'shop.example', false],
  ['https://shop.example.org', 'shop.example', false],
  ['app://shop.example', 'shop.example', false],
  ['null', 'null', false],
  [undefined, 'shop.example', false],
  ['https://shop.example', undefined, false],
])('isOwnOrigin for the origin %s and the host %s returns %s', (origin, host, isOwn) => {
  expect(isOwnOrigin({ origin, host })).toBe(isOwn);
});

test.each([
  [{ 'x-forwarded-proto': 'https' }, false],
  [{ 'x-forwarded-proto': 'HTTPS, http' }, false],
  [{ 'x-forwarded-proto': 'wss' }, false],
  [{ forwarded: 'for=192.0.2.1;proto="https", for=192.0.2.2;proto=http' }, false],
  [{ ':scheme': 'https' }, false],
  [{ 'x-forwarded-proto': 'http, https' }, true],
  [{ forwarded: 'proto=http, proto=https' }, true],
])('with the proxy headers %j, isOwnOrigin for an http:// page returns %s', (headers, isOwn) => {
  expect(isOwnOrigin({ ...headers, origin: 'http://shop.example', host: 'shop.example' })).toBe(isOwn);
  expect(isOwnOrigin({ ...headers, origin: 'https://shop.example', host: 'shop.example' })).toBe(true);
});

describe('authenticated()', () => {
  const nowMs = 1_800_000_000_000;
  const timers = new Map<() => void, number>();
  const runtime: Pick<Runtime, 'after' | 'wallMs'> = {
    wallMs: () => nowMs,
    after: (ms, body) => {
      timers.set(body, ms);
      return { cancel: () => void timers.delete(body) };
    },
  };
  const authenticateWith = (authenticate: () => unknown) =>
    authenticated(authenticate as Authenticate, credentialsOf({}, { withCookies: true }), runtime);

  test('authenticated() returns the same user object and leaves no timer', async () => {
    const user = { subject: 'ann', expiresAtMs: nowMs + 1, rooms: [] };
    expect(await authenticateWith(async () => user)).toBe(user);
    expect(timers.size).toBe(0);
  });

  test.each([undefined, null, false, { subject: 'a', expiresAtMs: nowMs }, { subject: 'a', expiresAtMs: 0 }])(
    'authenticated() treats the result %j as unauthenticated',
    async (answer) => expect(await authenticateWith(() => answer)).toBeUndefined(),
  );

  test.each([
    [true, 'returned a boolean'],
    ['', 'returned a string'],
    [{ sub: 'ann' }, 'subject is undefined'],
    [{ subject: '' }, 'subject is ""'],
    [{ subject: 7 }, 'subject is 7'],
    [{ subject: 'a', expiresAtMs: Number.NaN }, 'expiresAtMs is NaN'],
    [{ subject: 'a', expiresAtMs: new Date(nowMs) }, 'expiresAtMs is an object'],
    [{ subject: 'a', expiresAtMs: nowMs / 1_000 }, 'looks like seconds'],
  ])('authenticated() rejects if authenticate returns %j', async (answer, why) => {
    await expect(authenticateWith(() => answer)).rejects.toThrow(why);
  });

  test('authenticated() rejects with the error of authenticate as its cause', async () => {
    const cause = new Error('no database');
    const throwing = (): never => {
      throw cause;
    };
    for (const failing of [throwing, () => Promise.reject(cause)])
      await expect(authenticateWith(failing)).rejects.toMatchObject({
        message: 'authenticate() threw: no database',
        cause,
      });
  });

  test('authenticated() rejects if authenticate takes more than five seconds', async () => {
    const waiting = authenticateWith(() => new Promise(() => {}));
    expect([...timers.values()]).toEqual([5_000]);
    for (const fire of timers.keys()) fire();
    await expect(waiting).rejects.toThrow('did not answer within 5000 ms');
  });
});
