// Checks the example, tables and numbers in docs/internals/wire-protocol.md against the code.
import { expect, test } from 'vitest';
import { serializerNameMaxBytes } from '../../packages/cluster/src/clustering/remoting/handshake.ts';
import {
  envelopesPerBatchMax,
  headerFlag,
  frameHeaderBytes,
  envelopeKind,
  readHeader,
  stringMaxBytes,
  stringTableEntriesMax,
} from '../../packages/cluster/src/codec/wire.ts';
import { frameKind } from '../../packages/transport-tcp/src/framing.ts';
import { encodeHello, helloMaxBytes, refusalReasons } from '../../packages/transport-tcp/src/hello.ts';
import { read } from '../workspace.ts';

const page = read('docs/internals/wire-protocol.md');

/** Returns the offset and size of each row in a section's table. */
function layout(heading: string): readonly (readonly [number, number])[] {
  const section = page.slice(page.indexOf(`## ${heading}`));
  const rows = [...section.slice(0, section.indexOf('\n## ', 1)).matchAll(/^\| (\d+) +\| (\d+|…) /gm)];
  return rows.map(([, at, bytes]) => [Number(at), bytes === '…' ? 0 : Number(bytes)]);
}

test('the documented hello example matches what a node sends', () => {
  const [hex = ''] = /(?:^(?:[0-9a-f]{2} ?)+\n)+/m.exec(page) ?? [];
  const hello = encodeHello({
    kind: 'hello',
    versionMin: 1,
    versionMax: 1,
    reason: 'none',
    features: 0,
    lane: 'control',
    isFresh: false,
    linkId: '0123456789abcdef',
    frameMaxBytes: 64 * 1024 ** 2,
    clusterName: 'shop',
    clusterId: '',
    parts: '',
    identity: { nodeId: 'node-1', incarnation: 1_763_942_400_000, address: { host: '10.0.0.1', port: 8081 } },
  });
  expect(hex.trim().split(/\s+/).join(' ')).toBe(hello.toString('hex').replace(/..(?!$)/g, '$& '));
  expect(page).toContain(`at most ${helloMaxBytes.toLocaleString('en')}`);
});

test.each([
  ['Hello', 40],
  ['Actors', frameHeaderBytes],
])('the documented fields of "%s" are contiguous', (heading, size) => {
  let next = 0;
  for (const [at, bytes] of layout(heading)) {
    expect(at).toBe(next);
    next = at + bytes;
  }
  expect(next).toBe(size);
});

test('the documented refusal reasons are in wire order', () => {
  const [, list = ''] = /Reasons, from 0: ([^.]*)\./.exec(page) ?? [];
  expect([...list.matchAll(/`([a-z-]+)`/g)].map(([, reason]) => reason)).toEqual(refusalReasons);
});

test('the documented frame kinds, envelope kinds and header flags match the code', () => {
  for (const [name, number] of Object.entries(frameKind)) expect(page).toContain(`${number} ${name}`);
  const table = page.slice(page.indexOf('| kind '), page.indexOf('_head_ is'));
  const cells = [...table.matchAll(/^\| ([^|]+) \|/gm)].flatMap(([, cell = '']) => cell.split(','));
  const numbered = cells.flatMap((cell) => {
    const [, number, name] = /(\d+) (\w+)/.exec(cell) ?? [];
    return name === undefined ? [] : [[name, Number(number)] as const];
  });
  expect(Object.fromEntries(numbered)).toEqual(envelopeKind);
  for (const [name, bit] of Object.entries(headerFlag))
    expect(page).toMatch(new RegExp(`[(, ]${bit} ${name}\\b`));
  expect(page).toContain(`a serializer's name of at most ${serializerNameMaxBytes} bytes`);
  for (const bound of [envelopesPerBatchMax, stringMaxBytes, stringTableEntriesMax])
    expect(page).toContain(bound.toLocaleString('en'));
});

test('the session header fields are at their documented offsets', () => {
  const bytes = Buffer.alloc(frameHeaderBytes);
  bytes.writeUInt8(1, 0);
  bytes.writeUInt8(1 + 2 + 16, 1);
  bytes.writeUInt32BE(9, 2);
  for (const [index, at] of [6, 14, 22, 30].entries()) bytes.writeDoubleBE(10 + index, at);
  expect(readHeader(bytes)).toEqual({
    type: 'actor',
    greeting: true,
    probeBits: 1 + 8,
    session: 9,
    from: 10,
    to: 11,
    sequence: 12,
    ack: 13,
  });
});
