import { expect, test, vi } from 'vitest';
import { postgres } from '../src/index.ts';

test("postgres() accepts an application's whole config, and warns once", () => {
  using emitWarning = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const config = {
    connectionString: 'postgres://db.test/shop',
    databaseUrl: '',
    port: 3000,
    secret: 'hush',
    ssl: false,
  };
  postgres({ ...config });
  postgres({ ...config });
  expect(emitWarning.mock.calls).toEqual([
    [expect.stringContaining('options: databaseUrl, port, secret, ssl ('), 'UnknownOptionWarning'],
  ]);
});

test('a field that resembles an option is accepted once its value is also passed as that option', () => {
  using emitWarning = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const config = { connectionString: 'postgres://db.test/shop', maxConnections: 20 };
  postgres({ ...config, connectionsMax: config.maxConnections });
  expect(emitWarning).toHaveBeenCalledOnce();
  expect(() => postgres({ ...config })).toThrow('did you mean connectionsMax?');
  expect(() => postgres({ ...config, connectionsMax: 5 })).toThrow('did you mean connectionsMax?');
});

test.each([
  { url: 'https://shop.example', database: 'shop' },
  { connectionString: 'postgres://db.test/shop', tls: { cert: 'of the web server' } },
  { connectionString: 'postgres://db.test/shop?sslmode=verify-full', ssl: true },
  { connectionString: 'postgres://db.test/shop', ssl: 'false', sslmode: 'disable' },
])('postgres() accepts the harmless fields of %j', (config) => {
  using _ = vi.spyOn(process, 'emitWarning').mockReturnValue();
  expect(() => postgres({ schema: 'shop', ...config })).not.toThrow();
});

test.each([{ tls: true }, { tls: 'true' }, { ssl: true }])(
  'postgres() rejects %j instead of connecting without encryption',
  (config) => {
    expect(() => postgres({ connectionString: 'postgres://db.test/shop', ...config })).toThrow(/tls|ssl/);
  },
);
