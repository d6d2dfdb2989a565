import { expect, test } from 'vitest';
import { TaggedJson, taggedJsonSize } from '../src/plugin/index.ts';

const json = new TaggedJson();

test.each<[string, (bytes: number) => unknown]>([
  ['a Uint8Array', (bytes) => new Uint8Array(bytes)],
  ['a Buffer', (bytes) => Buffer.alloc(bytes)],
  ['an ArrayBuffer', (bytes) => new ArrayBuffer(bytes)],
  ['a typed array', (bytes) => new BigUint64Array(bytes / 8)],
  ['nested arrays', (bytes) => ['$', new Map([[new Uint8Array(bytes / 2), new Int16Array(bytes / 4)]])]],
])('%s counts its own length', (_, create) => {
  expect(taggedJsonSize(json.encode(create(2_400))) - json.encode(create(0)).length).toBe(2_400);
});

test.each([
  ['text', 'é$'.repeat(100)],
  ['a string that holds tagged JSON', new TextDecoder().decode(json.encode(new Uint8Array(300)))],
  ['another tag', 10n ** 300n],
])('%s counts as JSON', (_, value) => {
  const encoded = json.encode([value]);
  expect(taggedJsonSize(encoded)).toBe(encoded.length);
});
