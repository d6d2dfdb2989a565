import { expect, onTestFinished, test, vi } from 'vitest';

import { postgres } from '../src/index.ts';

const refusal = {
  code: 'ACTOR_CONFIG_INVALID',
  details: expect.objectContaining({ path: 'connectionString' }),
};

test.each([
  'postgres://shop:a#b@db.example/shop',
  'postgres://shop:1#2@db.example/shop',
  'postgres://shop:1/2@db.example/shop',
  'postgres://shop:1?2@db.example/shop',
  'postgres://shop@db.example:0x1/shop',
  'postgres://shop@db.example/shop?port=none',
  'postgres://one.example,two.example/shop',
  'db.example/shop',
  'db.example:5432/shop',
  'host=db.example user=shop',
  'postgres://shop@db.example/shop?sslrootcert=/nowhere',
])('the invalid connection string %s is rejected without being echoed in the error', (connectionString) => {
  const open = () => postgres({ connectionString });
  expect(open).toThrow(expect.objectContaining(refusal));
  expect(open).not.toThrow(/db\.example/);
});

test.each([
  '',
  'postgres://shop:a%23b@db.example:5432/shop',
  'postgresql://shop@[::1]/shop?sslmode=disable',
  'postgres:///shop?host=%2Ftmp&user=shop@work',
  'postgres://db.example:5432/shop?user=shop@work&password=x',
  'postgres://db.example:5432/team@work?user=shop',
  'postgresql+psycopg2://shop:a%23b@db.example/shop',
  'postgres:/shop?host=/tmp',
  '?host=/tmp&user=shop',
  '/var/run/postgresql shop',
  'socket:/var/run/postgresql?db=shop',
])('the connection string %s is accepted', (connectionString) => void postgres({ connectionString }));

test('the error for a missing certificate file names the file', () => {
  const connectionString = 'postgres://shop@db.example/shop?sslrootcert=/nowhere.pem';
  expect(() => postgres({ connectionString })).toThrow(/nowhere\.pem/);
});

test.each([
  ['sslmode=required', 'set sslmode to one of'],
  ['sslmode=verify-ca&uselibpqcompat=true', "set sslrootcert to your provider's CA file"],
  ['sslmode=require&uselibpqcompat=true&sslrootcert=system', 'set sslmode=verify-full'],
  [`sslrootcert=${encodeURIComponent(import.meta.filename)}`, 'at least one certificate'],
  [`sslcert=${encodeURIComponent(import.meta.filename)}`, 'set both sslcert and sslkey'],
  ['sslmode=require&sslkey=-----BEGIN', 'not to its contents'],
  ['sslcrl=revoked.pem', 'remove sslcrl'],
  ['dbname=other', 'remove dbname'],
  ['gssencmode=require', 'set gssencmode to one of'],
])('the parameters %s are rejected with a remedy', (query, remedy) => {
  expect(() => postgres({ connectionString: `postgres://db.example/shop?${query}` })).toThrow(remedy);
});

test.each([
  ['PGSSLROOTCERT', '/nowhere.pem'],
  ['PGSERVICE', 'shop'],
  ['PGHOSTADDR', '127.0.0.1'],
])('an unusable %s is rejected, unless the application passes a pool', (name, value) => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv(name, value);
  expect(() => postgres()).toThrow(name);
  postgres({ pool: { connect: () => Promise.reject(new Error('unused')) } });
});
