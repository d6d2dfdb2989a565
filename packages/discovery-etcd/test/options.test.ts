import { X509Certificate } from 'node:crypto';
// oxlint-disable-next-line no-restricted-imports -- only sample certificates, and no socket
import { rootCertificates } from 'node:tls';
import { describe, expect, test } from 'vitest';
import { etcd, type EtcdOptions } from '../src/index.ts';
import { resolveSettings } from '../src/options.ts';

const validationErrors = (options: unknown): unknown => {
  try {
    etcd(options as EtcdOptions);
  } catch (error) {
    expect(error).toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
    return (error as { details: { faults: unknown } }).details.faults;
  }
  return [];
};

test('every option except hosts has a default', () => {
  expect(resolveSettings({ hosts: 'http://127.0.0.1:2379' })).toEqual({
    hosts: ['http://127.0.0.1:2379'],
    namespace: '/actor',
    leaseTtlMs: 10_000,
    credentials: undefined,
    auth: undefined,
    requestTimeoutMs: 2_000,
  });
});

test.each([
  ['a trailing slash', 'http://etcd:2379/'],
  ['surrounding whitespace', ' http://etcd:2379\n'],
  ['capitals', 'HTTP://Etcd:2379'],
])('a host with %s is normalized', (_, hosts) => {
  expect(resolveSettings({ hosts }).hosts).toEqual(['http://etcd:2379']);
  expect(resolveSettings({ hosts: [hosts] }).hosts).toEqual(['http://etcd:2379']);
});

test('hosts can be a comma-separated string, as in ETCDCTL_ENDPOINTS', () => {
  const hosts = 'https://etcd-1:2379, https://[FD00::2]:2379/';
  expect(resolveSettings({ hosts }).hosts).toEqual(['https://etcd-1:2379', 'https://[fd00::2]:2379']);
});

test('a password in a host URL is rejected and does not appear in the error', () => {
  const [fault] = validationErrors({ hosts: 'http://shop:swordfish@etcd:2379' }) as string[];
  expect(fault).toContain('discovery.auth');
  expect(fault).not.toContain('swordfish');
});

describe('an invalid option is rejected with its path', () => {
  const hosts = 'http://127.0.0.1:2379';
  test.each([
    ['no hosts', {}, 'discovery.hosts'],
    ['nothing', undefined, 'discovery.hosts'],
    ['hosts that are a number', { hosts: 7 }, 'discovery.hosts[0]'],
    ['an empty list of hosts', { hosts: [] }, 'discovery.hosts'],
    ['a host without scheme', { hosts: ['127.0.0.1:2379'] }, 'discovery.hosts[0]'],
    ['a host without port', { hosts: [hosts, 'http://etcd'] }, 'discovery.hosts[1]'],
    ['a host with a path', { hosts: 'http://etcd:2379/v3' }, 'discovery.hosts[0]'],
    ['a host with port 0', { hosts: 'http://etcd:0' }, 'discovery.hosts[0]'],
    ['a host that is not a string', { hosts: [7] }, 'discovery.hosts[0]'],
    ['hosts with and without TLS', { hosts: [hosts, 'https://etcd:2379'] }, 'discovery.hosts'],
    ['certificates without TLS', { hosts, credentials: {} }, 'discovery.credentials'],
    [
      'a key without certificate',
      { hosts: 'https://etcd:2379', credentials: { privateKey: 'x' } },
      'discovery.credentials',
    ],
    [
      'a certificate that is a number',
      { hosts: 'https://etcd:2379', credentials: { rootCertificate: 7 } },
      'discovery.credentials.rootCertificate',
    ],
    [
      'a CA certificate that is not PEM',
      { hosts: 'https://etcd:2379', credentials: { rootCertificate: 'hello' } },
      'discovery.credentials.rootCertificate',
    ],
    [
      'a CA certificate in DER, from which TLS would read nothing',
      {
        hosts: 'https://etcd:2379',
        credentials: { rootCertificate: new X509Certificate(rootCertificates[0] ?? '').raw },
      },
      'discovery.credentials.rootCertificate',
    ],
    [
      'an invalid private key',
      { hosts: 'https://etcd:2379', credentials: { privateKey: 'x', certChain: 'y' } },
      'discovery.credentials.privateKey',
    ],
    ['a user without name', { hosts, auth: { username: '', password: 'x' } }, 'discovery.auth.username'],
    ['a user without password', { hosts, auth: { username: 'x' } }, 'discovery.auth.password'],
    ['a namespace that ends in a slash', { hosts, namespace: '/actor/' }, 'discovery.namespace'],
    ['an empty namespace', { hosts, namespace: '' }, 'discovery.namespace'],
    [
      'a number given as a string',
      { hosts, leaseTtlMs: '5000' },
      'discovery.leaseTtlMs must be .* not "5000"',
    ],
    ['a lease below a second', { hosts, leaseTtlMs: 999 }, 'discovery.leaseTtlMs'],
    ['a timeout of NaN', { hosts, requestTimeoutMs: Number.NaN }, 'discovery.requestTimeoutMs'],
  ])('%s', (_, options, path) => {
    expect(validationErrors(options)).toEqual([
      expect.stringMatching(new RegExp(`^${path.replace(/[[\]]/g, '\\$&')}`)),
    ]);
  });

  test('one error lists every invalid option', () => {
    expect(validationErrors({ hosts: [], leaseTtlMs: 0, requestTimeoutMs: 0, namespace: '/' })).toHaveLength(
      4,
    );
  });
});
