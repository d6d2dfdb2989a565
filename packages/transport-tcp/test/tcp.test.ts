import { Simulation, transportContext } from '@actor/core/testkit';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { isLoopback } from '@actor/core/plugin';
import { certificateUri, tcp, type TcpOptions, TcpTransport } from '../src/index.ts';
import { dialError, uriNames } from '../src/security.ts';
import { Authority } from './certificates.ts';

const { ca } = new Authority();
const secret = 'correct horse battery staple';
const make = (options: TcpOptions, host = '127.0.0.1') => {
  const runtime = new Simulation().runtime('a');
  return tcp(options)(transportContext({ nodeId: 'a', listen: { host, port: 0 }, runtime }));
};

describe('tcp()', () => {
  const wrong: readonly (readonly [string, TcpOptions])[] = [
    ['transport.secret', { secret: 'fifteen bytes..' }],
    ['transport.secret[1]', { secret: [secret, 'short'] }],
    ['transport.secret', { secret: [] }],
    ['transport.secret', { secret: 7 as never }],
    ['choose one', { secret, insecure: true }],
    ['choose one', { secret, tls: { cert: '', key: '', ca } }],
    ['transport.tls.ca', { tls: { cert: '', key: '', ca: '' } }],
    ['transport.tls.ca', { tls: { cert: '', key: '', ca: [] } }],
    ['transport.tls.ca[1]', { tls: { cert: '', key: '', ca: [ca, ca.slice(0, 99)] } }],
    ['transport.frameMaxBytes', { frameMaxBytes: 10 }],
    ['transport.queueMaxBytes', { queueMaxBytes: Number.NaN }],
    ['transport.handshakeTimeoutMs', { handshakeTimeoutMs: 0 }],
    ['transport.pendingMax', { pendingMax: 0 }],
    ['transport.linksMax', { linksMax: 0 }],
    ['transport.linkMax is not an option', { linkMax: 9 } as object],
    ['transport.keepAliveMs', { keepAliveMs: Infinity }],
    ['transport.advertise.port', { advertise: { port: 70_000 } }],
    ['transport.advertise.host', { advertise: { host: '' } }],
    ['transport.advertise.host', { advertise: { host: 'a.example/b' } }],
    ['transport.advertise.host', { advertise: { host: `${'x'.repeat(250)}.example` } }],
  ];
  test.each(wrong)('tcp() rejects an invalid option with an error that contains "%s"', (text, options) => {
    expect(() => tcp(options)).toThrow(
      expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining(text) }),
    );
  });

  test.each(['Bun', 'Deno'])('a secret is rejected on %s with the name of the alternative', (runtime) => {
    vi.stubGlobal(runtime, {});
    onTestFinished(() => void vi.unstubAllGlobals());
    expect(() => make({ secret })).toThrow(new RegExp(`not supported on ${runtime}.*tcp\\({ tls }\\)`));
  });

  test('one error lists every invalid option', () => {
    expect(() => tcp({ secret: 'short', queueMaxBytes: 0, linksMax: 0 })).toThrow(
      expect.objectContaining({
        details: expect.objectContaining({
          faults: [expect.any(String), expect.any(String), expect.any(String)],
        }),
      }),
    );
  });

  test('tls options that are not certificates are rejected', () => {
    expect(() => make({ tls: { cert: 'x', key: 'y', ca } })).toThrow(
      expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID', cause: expect.anything() }),
    );
  });

  test.each([
    ['a name that is too long', { clusterName: 'x'.repeat(256) }],
    ['a name with a newline', { nodeId: 'a\nb' }],
    ['a name with a lone surrogate', { nodeId: '\ud800' }],
    ['a fractional incarnation', { incarnation: 1.5 }],
    ['an invalid host', { listen: { host: 'a b', port: 0 } }],
  ])('%s is rejected, because it cannot be encoded in the handshake', (_, node) => {
    const runtime = new Simulation().runtime('a');
    expect(() => tcp()(transportContext({ nodeId: 'a', runtime, ...node }))).toThrow(
      expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }),
    );
  });

  test('supports.authenticated reports whether peers are authenticated', () => {
    expect(make({ secret }).supports.authenticated).toBe(true);
    expect(make({}).supports.authenticated).toBe(false);
  });
});

describe('the listen address', () => {
  const example = 'a secret of sixteen bytes or more';
  test.each([example, `${example}\n`, Buffer.from(example), [secret, example]].map((one) => [one]))(
    "the manual's example secret works only on loopback (%#)",
    (given) => {
      expect(make({ secret: given }).supports.authenticated).toBe(true);
      expect(() => make({ secret: given }, '192.0.2.1')).toThrow('transport.secret is the example');
    },
  );

  test.each(['192.0.2.1', '2001:db8::1', '0.0.0.0'])(
    'listening on %s without authentication is rejected',
    (host) => {
      const advertise = { host: 'a.example' };
      expect(() => make({ advertise }, host)).toThrow(
        expect.objectContaining({
          code: 'ACTOR_CONFIG_INVALID',
          message: expect.stringContaining('insecure: true'),
        }),
      );
      expect(make({ advertise, insecure: true }, host)).toBeInstanceOf(TcpTransport);
      expect(make({ advertise, secret }, host)).toBeInstanceOf(TcpTransport);
    },
  );

  test.each(['0.0.0.0', '::', ''])(
    'listening on the wildcard address "%s" requires advertise.host',
    (host) => {
      expect(() => make({ secret }, host)).toThrow(
        expect.objectContaining({ message: expect.stringContaining('advertise') }),
      );
    },
  );

  test('isLoopback accepts only loopback IP addresses', () => {
    expect(['127.0.0.1', '127.9.9.9', '::1', '::ffff:127.0.0.1'].map(isLoopback)).toEqual([
      true,
      true,
      true,
      true,
    ]);
    expect(['128.0.0.1', '::', '10.0.0.1', '127.evil.example'].map(isLoopback)).toEqual([
      false,
      false,
      false,
      false,
    ]);
  });
});

describe('a failed dial', () => {
  const to = { host: 'a.example', port: 1 };
  const error = (code: string, syscall?: string): Error => Object.assign(new Error(code), { code, syscall });

  test('dialError distinguishes network failures from authentication failures', () => {
    const refused = error('ECONNREFUSED', 'connect');
    const severalAddresses = Object.assign(new AggregateError([refused, refused]), { code: 'ECONNREFUSED' });
    for (const cause of [refused, severalAddresses, error('ENOTFOUND', 'getaddrinfo')]) {
      expect(dialError(cause, to)).toMatchObject({ code: 'ACTOR_NO_ROUTE', retryable: true, cause });
    }
    for (const cause of [error('ERR_SSL_TLSV1_ALERT_DECRYPT_ERROR'), error('EPROTO', 'write')]) {
      expect(dialError(cause, to)).toMatchObject({ code: 'ACTOR_UNAUTHENTICATED', retryable: false, cause });
    }
  });
});

describe('the node URI in a certificate', () => {
  test('certificateUri escapes names, so that one node cannot pass for another', () => {
    expect(certificateUri('shop', 'a/../b, URI:x')).toBe('actor://shop/a%2F..%2Fb%2C%20URI%3Ax');
  });

  test('uriNames returns the URI entries, and ignores text inside quoted entries', () => {
    const names = 'DNS:x.example, URI:actor://shop/a, URI:"actor://shop/b, URI:actor://shop/c", email:URI:no';
    expect(uriNames(names)).toEqual(['actor://shop/a', 'actor://shop/b, URI:actor://shop/c']);
    expect(uriNames('DNS:"x, URI:actor://shop/a"')).toEqual([]);
  });
});
