import { hkdfSync } from 'node:crypto';
import { type AddressInfo, connect } from 'node:net';
import { connect as connectTls, createServer as createTlsServer, type TlsOptions, TLSSocket } from 'node:tls';
import type { NodeAddress } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type HelloOutcome, readHello } from '../src/handshake.ts';
import { encodeHello, type Hello } from '../src/hello.ts';
import type { TlsIdentity } from '../src/index.ts';
import { Authority } from './certificates.ts';
import { dialFailure, receivedTexts, RawSocket, rawHello, sendText, secret, start, until } from './nodes.ts';

const otherSecret = 'incorrect zebra battery staple';

/** Performs a TLS handshake with custom options, to test what the listener accepts. */
async function handshake(to: NodeAddress, options: object): Promise<TLSSocket | Error> {
  return new Promise((resolve) => {
    const socket = connectTls({ ...to, checkServerIdentity: () => undefined, ...options }, () =>
      resolve(socket),
    );
    socket.on('error', resolve);
    onTestFinished(() => void socket.destroy());
  });
}

function pskCallbackFor(text: string, clusterName: string): () => { psk: Buffer; identity: string } {
  const derive = (what: string, bytes: number): Buffer =>
    Buffer.from(hkdfSync('sha256', text, clusterName, `@actor/transport-tcp ${what}`, bytes));
  return () => ({ psk: derive('key', 32), identity: derive('identity', 16).toString('hex') });
}

describe('authentication with a secret', () => {
  test('an undefined secret causes a warning, because an environment variable may be unset', async () => {
    const a = await start({ secret: undefined }, { nodeId: 'a' });
    expect(a.warnings).toEqual([expect.stringContaining('transport.secret is undefined')]);
    const b = await start({}, { nodeId: 'b' });
    expect(b.warnings).toEqual([]);
  });

  test.each([
    [`${secret}\n`, secret],
    [secret, Buffer.from(`${secret}\r\n`)],
  ])('a secret is accepted with or without a trailing newline: %#', async (ofA, ofB) => {
    const [a, b] = [
      await start({ secret: ofA }, { nodeId: 'a' }),
      await start({ secret: ofB }, { nodeId: 'b' }),
    ];
    sendText(a, b, 'hello');
    await until(() => receivedTexts(b).length === 1, 'the frame');
    expect(receivedTexts(b)).toHaveLength(1);
  });

  test('a secret gives TLS 1.3 with an ephemeral key, and a pre-shared key derived by HKDF from the secret and cluster name', async () => {
    const a = await start({ secret }, { nodeId: 'a' });
    const socket = await handshake(a.address, {
      ciphers: 'TLS_AES_128_GCM_SHA256',
      pskCallback: pskCallbackFor(secret, 'conformance'),
    });
    if (socket instanceof Error) throw socket;
    expect(socket.getProtocol()).toBe('TLSv1.3');
    expect(socket.getCipher().name).toBe('TLS_AES_128_GCM_SHA256');
    // Every supported Node version can name this group. Since Node 22, the client offers other groups first.
    expect(socket.getEphemeralKeyInfo()).toMatchObject({ type: 'ECDH', name: 'X25519' });
    socket.write(encodeHello(rawHello('x')));
    const answer = await new Promise<Buffer>((resolve) => socket.once('data', resolve));
    expect(answer.toString('latin1')).toContain('conformance');
  });

  test('a handshake without an ephemeral key is rejected', async () => {
    const none = vi.spyOn(TLSSocket.prototype, 'getEphemeralKeyInfo').mockReturnValue({});
    onTestFinished(() => none.mockRestore());
    const [a, b] = [await start({ secret }, { nodeId: 'a' }), await start({ secret }, { nodeId: 'b' })];
    sendText(a, b, 'hi');
    expect(await dialFailure(a)).toMatchObject({ code: 'ACTOR_UNAUTHENTICATED' });
    expect([a.log, b.log]).toEqual([[], []]);
  });

  test.each([
    [
      'TLS 1.2',
      { maxVersion: 'TLSv1.2', minVersion: 'TLSv1.2', pskCallback: pskCallbackFor(secret, 'conformance') },
    ],
    [
      'the right PSK identity and the wrong key',
      { pskCallback: () => ({ ...pskCallbackFor(secret, 'conformance')(), psk: Buffer.alloc(32) }) },
    ],
    ['an unknown PSK identity', { pskCallback: pskCallbackFor(otherSecret, 'conformance') }],
    ['no key at all', { rejectUnauthorized: false }],
  ])('a node with a secret rejects a client with %s', async (_, options) => {
    const a = await start({ secret }, { nodeId: 'a' });
    expect(await handshake(a.address, options)).toBeInstanceOf(Error);
    await until(() => a.refusals.includes('unauthenticated'), 'the refusal to be logged');
    expect(a.log).toEqual([]);
  });

  test.each([
    ['another secret', { secret: otherSecret }, {}],
    ['the secret with another cluster name', { secret }, { clusterName: 'another' }],
    ['no secret', {}, {}],
  ])(
    'a node with a secret cannot link in either direction with a node that has %s',
    async (_, options, node) => {
      const a = await start({ secret }, { nodeId: 'a' });
      const b = await start(options, { nodeId: 'b', ...node });
      sendText(a, b, 'hi');
      sendText(b, a, 'hi');
      expect(await dialFailure(a)).toMatchObject({ code: 'ACTOR_UNAUTHENTICATED' });
      const { code } = await dialFailure(b);
      expect(['ACTOR_UNAUTHENTICATED', 'ACTOR_PROTOCOL_MISMATCH', 'ACTOR_NO_ROUTE']).toContain(code);
      expect([a.log, b.log]).toEqual([[], []]);
    },
  );

  test('a node with a secret and a node with certificates cannot link in either direction', async () => {
    const a = await start({ secret }, { nodeId: 'a' });
    const b = await start({ tls: new Authority().vouchFor('conformance', 'b') }, { nodeId: 'b' });
    sendText(a, b, 'hi');
    sendText(b, a, 'hi');
    await Promise.all([dialFailure(a), dialFailure(b)]);
    expect([a.log, b.log]).toEqual([[], []]);
  });

  test('during secret rotation, every listed secret is accepted and the first is used for dialing', async () => {
    const nodes = [
      await start({ secret }, { nodeId: 'old' }),
      await start({ secret: [secret, otherSecret] }, { nodeId: 'first' }),
      await start({ secret: [otherSecret, secret] }, { nodeId: 'second' }),
    ];
    const [old, first, second] = nodes as [(typeof nodes)[0], (typeof nodes)[0], (typeof nodes)[0]];
    sendText(old, first, 'old to first');
    sendText(old, second, 'old to second');
    sendText(second, first, 'second to first');
    await until(() => receivedTexts(first).length === 2 && receivedTexts(second).length === 1, 'all frames');
    const newer = await start({ secret: otherSecret }, { nodeId: 'young' });
    sendText(second, newer, 'second to young');
    await until(() => receivedTexts(newer).length === 1, 'the frame with the new secret');
    sendText(old, newer, 'old to young');
    expect(await dialFailure(old)).toMatchObject({ code: 'ACTOR_UNAUTHENTICATED' });
  });

  test('a TCP port probe is not logged as a refused connection', async () => {
    const a = await start({ secret }, { nodeId: 'a' });
    const probe = connect(a.address.port, a.address.host, () => probe.end());
    await until(() => a.routine.includes('hung-up'), 'the probe to be logged');
    expect(a.refusals).toEqual([]);
  });

  test('a node without a secret is told that its peer may require one', async () => {
    const [a, b] = [await start({}, { nodeId: 'a' }), await start({ secret }, { nodeId: 'b' })];
    sendText(a, b, 'hi');
    expect(await dialFailure(a)).toMatchObject({
      code: 'ACTOR_NO_ROUTE',
      message: expect.stringContaining('secret'),
    });
  });

  test('a node with a secret refuses a plaintext handshake', async () => {
    const a = await start({ secret }, { nodeId: 'a' });
    const raw = new RawSocket(a.address);
    raw.write(encodeHello(rawHello('x')));
    await raw.closed();
    expect(a.refusals).toEqual(['unauthenticated']);
  });

  test('a connection that stalls after the TLS handshake is closed at the timeout', async () => {
    const clock = new Simulation();
    const a = await start({ secret, handshakeTimeoutMs: 200 }, { nodeId: 'a' }, clock);
    const socket = await handshake(a.address, {
      pskCallback: pskCallbackFor(secret, 'conformance'),
      ciphers: 'TLS_AES_128_GCM_SHA256',
    });
    if (socket instanceof Error) throw socket;
    socket.write('ACTR');
    await Promise.all([new Promise((resolve) => socket.once('close', resolve)), clock.advance(200)]);
    expect(a.refusals).toEqual(['too-slow']);
  });
});

describe('certificates', () => {
  const authority = new Authority();
  const node = (nodeId: string) => start({ tls: authority.vouchFor('conformance', nodeId) }, { nodeId });

  /** Connects with the certificate, sends a hello as node `b`, and returns the reply. */
  async function sendHelloAsB(to: NodeAddress, tls: TlsIdentity): Promise<HelloOutcome> {
    const socket = await handshake(to, tls);
    if (socket instanceof Error) throw socket;
    socket.write(encodeHello(rawHello('b')));
    return new Promise((resolve) => readHello(socket, resolve));
  }

  /** Starts a server with the certificate that sends the same reply to every connection. */
  async function startImpostor(tls: TlsIdentity, answer: Hello): Promise<NodeAddress> {
    const server = createTlsServer({ ...tls, requestCert: true } as TlsOptions, (socket) => {
      socket.on('error', () => {});
      socket.end(encodeHello(answer));
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close());
    return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  }

  test('nodes with certificates from a trusted CA can link', async () => {
    const [a, b] = [await node('a'), await node('b')];
    sendText(a, b, 'hi');
    await until(() => receivedTexts(b).includes('hi'), 'the frame');
    expect(a.transport.supports.authenticated).toBe(true);
  });

  test('a node cannot impersonate another node, either as dialer or as listener', async () => {
    const a = await node('a');
    const tls = authority.vouchFor('conformance', 'thief');
    expect(await sendHelloAsB(a.address, tls)).toMatchObject({
      hello: { kind: 'refusal', reason: 'identity' },
    });
    const address = await startImpostor(tls, rawHello('b', { kind: 'welcome' }));
    a.transport.send(address, Buffer.from('are you b?'), 'user');
    expect(await dialFailure(a)).toMatchObject({
      code: 'ACTOR_UNAUTHENTICATED',
      details: { reason: 'identity', refusedBy: 'a' },
    });
    expect(a.log).toEqual([]);
  });

  test('a dialer does not trust a handshake refusal from a peer whose certificate belongs to another node', async () => {
    const a = await node('a');
    const refusal = rawHello('b', { kind: 'refusal', reason: 'old-incarnation' });
    const address = await startImpostor(authority.vouchFor('conformance', 'thief'), refusal);
    a.transport.send(address, Buffer.from('are you b?'), 'user');
    expect(await dialFailure(a)).toMatchObject({
      code: 'ACTOR_UNAUTHENTICATED',
      details: { reason: 'identity', refusedBy: 'a' },
    });
  });

  test('a certificate issued for another cluster is refused', async () => {
    const a = await node('a');
    expect(await sendHelloAsB(a.address, authority.vouchFor('another', 'b'))).toMatchObject({
      hello: { kind: 'refusal', reason: 'identity' },
    });
  });

  test.each([
    ['another node', 'conformance', 'b', 'has actor://conformance/b'],
    ['a node of another cluster', 'another', 'a', 'has actor://another/a'],
  ])('a node fails to start with the certificate of %s', async (_, clusterName, nodeId, has) => {
    const tls = authority.vouchFor(clusterName, nodeId);
    await expect(start({ tls }, { nodeId: 'a' })).rejects.toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringMatching(`needs the SAN URI actor://conformance/a, and ${has}`) as string,
    });
  });

  test('a certificate from an untrusted CA is refused', async () => {
    const a = await node('a');
    const b = await start({ tls: new Authority().vouchFor('conformance', 'b') }, { nodeId: 'b' });
    sendText(b, a, 'hi');
    expect(await dialFailure(b)).toMatchObject({ code: 'ACTOR_UNAUTHENTICATED' });
    expect([a.log, b.log]).toEqual([[], []]);
  });

  test.each([
    [
      'from a CA that the peer does not trust',
      'SELF_SIGNED_CERT_IN_CHAIN',
      () => new Authority().vouchFor('conformance', 'b'),
    ],
    ['that has expired', 'CERT_HAS_EXPIRED', () => authority.vouchFor('conformance', 'b', { isOver: true })],
  ])('a certificate %s is refused, and both nodes learn the reason', async (_, code, issue) => {
    const a = await start({ tls: authority.vouchFor('conformance', 'a') }, { nodeId: 'a' });
    const tls = issue();
    const b = await start({ tls: { ...tls, ca: [tls.ca, authority.ca] } }, { nodeId: 'b' });
    sendText(b, a, 'hi');
    expect(await dialFailure(b)).toMatchObject({
      code: 'ACTOR_UNAUTHENTICATED',
      details: { reason: 'identity', refusedBy: 'a' },
    });
    expect(a.refusals).toEqual(['unauthenticated']);
    expect(a.causes).toEqual([expect.objectContaining({ code })]);
    expect([a.log, b.log]).toEqual([[], []]);
  });

  test('nodes that trust both the old and the new CA can link during a CA rotation', async () => {
    const newer = new Authority();
    const both = [authority.ca, newer.ca];
    const a = await start({ tls: { ...authority.vouchFor('conformance', 'a'), ca: both } }, { nodeId: 'a' });
    const b = await start({ tls: { ...newer.vouchFor('conformance', 'b'), ca: both } }, { nodeId: 'b' });
    sendText(a, b, 'hi');
    await until(() => receivedTexts(b).includes('hi'), 'the frame');
  });

  test('a peer without a client certificate is refused', async () => {
    const a = await node('a');
    const socket = await handshake(a.address, { ca: authority.ca });
    if (!(socket instanceof Error)) {
      // TLS 1.3 lets a client finish its handshake before the server has verified its certificate.
      socket.write(encodeHello(rawHello('x')));
      socket.resume();
      await new Promise((resolve) => socket.once('close', resolve));
    }
    await until(() => a.refusals.includes('unauthenticated'), 'the refusal to be logged');
    expect(a.log).toEqual([]);
  });
});
