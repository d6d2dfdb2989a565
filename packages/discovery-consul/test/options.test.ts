import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import { Authority } from '../../discovery-etcd/test/certificates.int.ts';
import { HttpConnection } from '../src/http-connection.ts';
import { consul, type ConsulOptions } from '../src/index.ts';
import { consulOptions } from '../src/options.ts';
import { FakeAgent } from './fake-agent.ts';
import { reconfigure } from './observers.ts';

const urlOf = (options: ConsulOptions): string => new HttpConnection(consulOptions.read(options)).url;

function errorOf(options: unknown): Error {
  try {
    consul(options as ConsulOptions);
  } catch (error) {
    expect(error).toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
    return error as Error;
  }
  throw new Error('The options were accepted.');
}

describe('address', () => {
  test.each([
    [undefined, 'http://127.0.0.1:8500'],
    ['localhost:8500', 'http://localhost:8500'],
    ['consul.test', 'http://consul.test:8500'],
    ['http://consul.test:80', 'http://consul.test:80'],
    ['http://consul.test', 'http://consul.test:80'],
    ['https://consul.test/', 'https://consul.test:443'],
    [' HTTPS://Consul.Test:8501/\n', 'https://consul.test:8501'],
    ['[::1]', 'http://[::1]:8500'],
    ['http://[0:0::1]:8500/', 'http://[::1]:8500'],
    ['unix:///run/Consul.sock', 'unix:///run/Consul.sock'],
  ])('the address %j is parsed as %s', (address, url) => {
    expect(urlOf({ address })).toBe(url);
  });

  test('an address without a scheme uses HTTPS if tls is set', () => {
    expect(urlOf({ address: 'consul.test', tls: {} })).toBe('https://consul.test:8501');
  });

  test.each([
    ['', /host:port/],
    ['consul.test:0', /from 1 to 65535/],
    ['consul.test:85000', /from 1 to 65535/],
    ['::1', /brackets/],
    ['http://fd00::2:8500', /brackets/],
    ['http://consul.test:8500/v1', /must not have a path/],
    ['a.test:8500,b.test:8500', /one agent/],
    ['tcp://consul.test:8500', /http:\/\/, https:\/\/ or unix:\/\//],
    ['unix://', /path of a socket/],
  ])('the address %j is rejected with the reason', (address, cause) => {
    expect(errorOf({ address }).message).toMatch(cause);
  });
});

const authority = new Authority();
const [one, other] = [authority.vouchFor('one'), authority.vouchFor('other')];

test.each([
  [{ serviceName: 'Consul' }, /service of the Consul servers/],
  [{ serviceName: 'a/b' }, /letters, digits/],
  [{ tls: { ca: './ca.pem' } }, /tls.ca.*a path/],
  [{ tls: { ca: one.key } }, /tls.ca.*at least one certificate/],
  [{ tls: { ca: one.cert + one.cert.slice(0, 99) } }, /tls.ca.*2 of 2 is damaged/],
  [{ tls: { cert: one.cert } }, /tls.key.*required with cert/],
  [{ tls: { key: one.key } }, /tls.cert.*required with key/],
  [{ tls: { cert: one.cert, key: other.key } }, /tls.key.*mismatch/],
  [{ tls: { serverName: '127.0.0.1' } }, /DNS name/],
  [{ address: 'http://consul.test', tls: {} }, /not an https:\/\/ address/],
])('invalid options name their cause: %#', (options, cause) => {
  const error = errorOf(options);
  expect(error.message).toMatch(cause);
  expect(inspect(error, { depth: null })).not.toContain('BEGIN');
});

test.each([
  { address: 'http://user:hush@consul.test' },
  { address: 'consul.test:8500?token=hush' },
  { token: 'SecretID: hush' },
  { token: 'hush\nhush' },
  { tokn: 'hush' },
  { tls: 'hush' },
  { tls: { key: 'hush' } },
])('the error for %j does not show the secret', (options) => {
  expect(inspect(errorOf(options), { depth: null })).not.toContain('hush');
});

test('the address cannot change while the node runs', () => {
  const discovery = new FakeAgent().discovery('a');
  expect(() => reconfigure(discovery, { address: 'other.test' })).toThrow(/rolling restart/);
});
