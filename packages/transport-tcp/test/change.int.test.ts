// Options of a transport change while it runs.
import { inspect } from 'node:util';
import { defaultTiming } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { Authority } from './certificates.ts';
import { dialFailure, heard, links, say, secret, start, type Started, until } from './nodes.ts';

const next = 'another secret of enough bytes';
const prepare = ({ transport }: Started, options: Record<string, unknown>): (() => void) | undefined =>
  transport.prepareChange?.({ options, timing: defaultTiming, agreed: {} });
const change = (node: Started, options: Record<string, unknown>): void => prepare(node, options)?.();

async function linked(a: Started, b: Started): Promise<void> {
  const count = heard(b).length;
  say(a, b, 'hello');
  await until(() => heard(b).length > count, 'a frame');
}

test('a link stays when a secret is added, and ends when its secret is taken away', async () => {
  const [a, b] = [await start({ secret }, { nodeId: 'a' }), await start({ secret }, { nodeId: 'b' })];
  await linked(a, b);
  change(b, { secret: [next, secret] });
  // What is only prepared changes nothing.
  prepare(b, { secret: next });
  await linked(a, b);
  expect(links(b)).toEqual(['+a#1']);
  change(b, { secret: next });
  await until(() => links(a).length === 2, 'the end of the link');
  say(a, b, 'again');
  expect(await dialFailure(a)).toMatchObject({ code: 'ACTOR_UNAUTHENTICATED' });
});

test('a link stays when a certificate is renewed, however the authorities are written', async () => {
  const [one, other] = [new Authority(), new Authority()];
  const tls = (nodeId: string) => ({ ...one.vouchFor('conformance', nodeId), ca: [one.ca, other.ca] });
  const [a, b] = [
    await start({ tls: tls('a') }, { nodeId: 'a' }),
    await start({ tls: tls('b') }, { nodeId: 'b' }),
  ];
  await linked(a, b);
  change(b, { tls: { ...tls('b'), ca: Buffer.from(other.ca + one.ca) } });
  await linked(a, b);
  expect(links(b)).toEqual(['+a#1']);
});

test('what would lock the node out, or let everybody in, is refused without a secret in the error', async () => {
  const authority = new Authority();
  const own = authority.vouchFor('conformance', 'a');
  const [withTls, withSecret] = [
    await start({ tls: own }, { nodeId: 'a' }),
    await start({ secret }, { nodeId: 'b' }),
  ];
  const cases = [
    [withTls, { tls: authority.vouchFor('conformance', 'b') }, "is not this node's"],
    [withTls, { tls: authority.vouchFor('conformance', 'a', { isOver: true }) }, 'is not valid now'],
    [withTls, { tls: { ...own, key: authority.vouchFor('conformance', 'a').key } }, 'that belong together'],
    [withTls, { tls: { ...own, ca: 'no certificate' } }, 'must have at least one certificate'],
    [withTls, { tls: { ...own, ca: new Authority().ca } }, 'none of the authorities'],
    [
      withTls,
      { tls: { ...new Authority().vouchFor('conformance', 'a'), ca: own.ca } },
      'none of the authorities',
    ],
    [withTls, { secret }, 'it began without'],
    [withSecret, { secret: [`${secret}\n`, next] }, 'only in a line end'],
    [withSecret, { secret: null }, 'not null'],
    [withSecret, { secret: [] }, 'empty list'],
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

test('limits hold for links that are up, and for those that come', async () => {
  const [a, b] = [await start({ secret }, { nodeId: 'a' }), await start({ secret }, { nodeId: 'b' })];
  await linked(a, b);
  change(a, { queueMaxBytes: 100, linksMax: 1 });
  expect([say(a, b, 'one'), say(a, b, 'two')]).toEqual([true, false]);
  const c = await start({ secret }, { nodeId: 'c' });
  say(c, a, 'hello');
  expect((await dialFailure(c)).details).toMatchObject({ reason: 'too-many-links' });
});
