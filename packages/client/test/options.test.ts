import { afterEach, expect, test, vi } from 'vitest';
import { connect } from '../src/index.ts';

afterEach(() => void vi.unstubAllGlobals());

/** Returns a fake WebSocket class that never opens, and the URLs that it was constructed with. */
function socketClass() {
  const urls: string[] = [];
  class Socket {
    constructor(url: string) {
      urls.push(url);
    }
    send(): void {}
    close(): void {}
    addEventListener(): void {}
  }
  return { urls, Socket };
}

test.each([
  ['/actors', 'wss://shop.example/actors'],
  ['actors', 'wss://shop.example/app/actors'],
  ['http://localhost:8080/actors', 'ws://localhost:8080/actors'],
  [new URL('wss://api.example/actors'), 'wss://api.example/actors'],
])('in a browser, the url %s resolves to %s', async (url, dialled) => {
  const { urls, Socket } = socketClass();
  vi.stubGlobal('location', { href: 'https://shop.example/app/cart#top' });
  vi.stubGlobal('WebSocket', Socket);
  const client = connect({ url });
  const end = client.subscribe('prices', () => {});
  await expect.poll(() => urls).toEqual([dialled]);
  end();
  await client.close();
});

test.each(['/actors', 'localhost:8080/actors'])(
  'outside a browser, the first call reports that %s is not an absolute URL',
  async (url) => {
    const client = connect({ url, WebSocket: socketClass().Socket });
    const errors: unknown[] = [];
    client.subscribe('prices', () => {}, { onError: (error) => errors.push(error) });
    await expect.poll(() => String(errors)).toContain('url must start with http');
  },
);

test('without a WebSocket class, the first call reports an error that recommends the ws package', async () => {
  vi.stubGlobal('WebSocket', undefined);
  const errors: unknown[] = [];
  connect({ url: 'http://localhost/actors', onError: (error) => errors.push(error) }).subscribe(
    'prices',
    () => {},
  );
  await expect.poll(() => String(errors)).toContain('ws package');
});

test('connect() throws if the url is missing or an option is misspelled', () => {
  expect(() => connect('/actors' as never)).toThrow('url is missing');
  expect(() => connect({ url: '/actors', tokens: '' } as never)).toThrow('tokens is not an option');
});

test('connect() reports an unrelated option to onError', () => {
  const onError = vi.fn();
  connect({ url: '/actors', onError, theme: 'dark' } as never);
  expect(String(onError.mock.calls)).toContain('theme is not an option');
});

test('a ref can be awaited, logged and serialised without sending anything', async () => {
  const client = connect({ url: '/actors' });
  const ask: { toString(): string } = client.ref('room').ask;
  expect([await Promise.resolve(ask), ask.toString(), JSON.stringify(ask), client.status]).toEqual([
    ask,
    '[object Object]',
    '{}',
    'idle',
  ]);
});
