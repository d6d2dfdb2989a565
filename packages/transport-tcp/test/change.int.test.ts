// Tests changing the options of a running transport.
import { inspect } from 'node:util';
import { defaultTiming } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { Authority } from './certificates.ts';
import {
  dialFailure,
  receivedTexts,
  linkEvents,
  sendText,
  secret,
  start,
  type TestNode,
  until,
} from './nodes.ts';

const newSecret = 'another secret of enough bytes';
const prepare = ({ transport }: TestNode, options: Record<string, unknown>): (() => void) | undefined =>
  transport.prepareChange?.({ options, timing: defaultTiming, agreed: {} });
const change = (node: TestNode, options: Record<string, unknown>): void => prepare(node, options)?.();

async function sendAndWait(a: TestNode, b: TestNode): Promise<void> {
  const count = receivedTexts(b).length;
  sendText(a, b, 'hello');
  await until(() => receivedTexts(b).length > count, 'a frame');
}

test('a link stays up when a secret is added, and closes when its secret is removed', async () => {
  const [a, b] = [await start({ secret }, { nodeId: 'a' }), await start({ secret }, { nodeId: 'b' })];
  await sendAndWait(a, b);
  change(b, { secret: [newSecret, secret] });
  // A change that is prepared but not applied has no effect.
  prepare(b, { secret: newSecret });
  await sendAndWait(a, b);
  expect(linkEvents(b)).toEqual(['+a#1']);
  change(b, { secret: newSecret });
  await until(() => linkEvents(a).length === 2, 'the link to close');
  sendText(a, b, 'again');
  expect(await dialFailure(a)).toMatchObject({ code: 'ACTOR_UNAUTHENTICATED' });
});

test('a link stays up when a certificate is renewed, regardless of how the CAs are listed', async () => {
  const [one, other] = [new Authority(), new Authority()];
  const tls = (nodeId: string) => ({ ...one.vouchFor('conformance', nodeId), ca: [one.ca, other.ca] });
  const [a, b] = [
    await start({ tls: tls('a') }, { nodeId: 'a' }),
    await start({ tls: tls('b') }, { nodeId: 'b' }),
  ];
  await sendAndWait(a, b);
  change(b, { tls: { ...tls('b'), ca: Buffer.from(other.ca + one.ca) } });
  await sendAndWait(a, b);
  expect(linkEvents(b)).toEqual(['+a#1']);
});

test('new links work after a change to a CA file whose certificates were joined without a line break', async () => {
  const [one, other] = [new Authority(), new Authority()];
  const a = await start({ tls: one.vouchFor('conformance', 'a') }, { nodeId: 'a' });
  const b = await start({ tls: one.vouchFor('conformance', 'b') }, { nodeId: 'b' });
  change(b, { tls: { ...one.vouchFor('conformance', 'b'), ca: one.ca.trimEnd() + other.ca } });
  await sendAndWait(a, b);
  expect(linkEvents(b)).toEqual(['+a#1']);
});

test('a change that would lock the node out or disable authentication is rejected, and the error contains no secret', async () => {
  const authority = new Authority();
  const own = authority.vouchFor('conformance', 'a');
  const [withTls, withSecret] = [
    await start({ tls: own }, { nodeId: 'a' }),
    await start({ secret }, { nodeId: 'b' }),
  ];
  const cases = [
    [withTls, { tls: authority.vouchFor('conformance', 'b') }, 'was not issued for this node'],
    [withTls, { tls: authority.vouchFor('conformance', 'a', { isOver: true }) }, 'is not valid now'],
    [
      withTls,
      { tls: { ...own, key: authority.vouchFor('conformance', 'a').key } },
      'matching cert, key and ca',
    ],
    [withTls, { tls: { ...own, ca: 'no certificate' } }, 'must have at least one certificate'],
    [withTls, { tls: { ...own, ca: new Authority().ca } }, 'none of the authorities'],
    [
      withTls,
      { tls: { ...new Authority().vouchFor('conformance', 'a'), ca: own.ca } },
      'none of the authorities',
    ],
    [withTls, { secret }, 'started without this option'],
    [withSecret, { secret: null }, 'not null'],
    [withSecret, { secret: [] }, 'empty array'],
    [withSecret, { secret: [secret, 'horse'] }, 'fewer than 16 bytes'],
    [withSecret, { insecure: true }, 'can’t change while the node runs'],
  ] as const;
  for (const [node, options, why] of cases) {
    const error: unknown = await Promise.resolve()
      .then(() => change(node, options))
      .catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining(why) });
    expect(inspect(error, { depth: 9 })).not.toMatch(/horse|PRIVATE KEY/);
  }
});

test('a node whose secret gains a trailing newline at runtime still reaches its peers', async () => {
  const [a, b] = [await start({ secret }, { nodeId: 'a' }), await start({ secret }, { nodeId: 'b' })];
  change(a, { secret: `${secret}\n` });
  await sendAndWait(a, b);
  await sendAndWait(await start({ secret }, { nodeId: 'c' }), a);
});

test('changed limits apply to existing and new links', async () => {
  const [a, b] = [await start({ secret }, { nodeId: 'a' }), await start({ secret }, { nodeId: 'b' })];
  await sendAndWait(a, b);
  change(a, { queueMaxBytes: 100, linksMax: 1 });
  expect([sendText(a, b, 'one'), sendText(a, b, 'two')]).toEqual([true, false]);
  const c = await start({ secret }, { nodeId: 'c' });
  sendText(c, a, 'hello');
  expect((await dialFailure(c)).details).toMatchObject({ reason: 'too-many-links' });
});
