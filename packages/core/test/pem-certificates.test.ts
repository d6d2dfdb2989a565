import { X509Certificate } from 'node:crypto';
// oxlint-disable-next-line no-restricted-imports -- only sample certificates, and no socket
import { rootCertificates } from 'node:tls';

import { expect, test } from 'vitest';

import { readCertificates } from '../src/plugin/index.ts';

const [first = '', second = ''] = rootCertificates.map((pem) => pem.trim());
const key = '-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----\n';
const serialOf = (pem: string): string => new X509Certificate(pem).serialNumber;

test.each([
  ['no line break between them', first + second],
  ['a byte order mark and CRLF', `\uFEFF${first}\n${second}`.replaceAll('\n', '\r\n')],
  ['a key and comments', `# old\n${first}\n${key}subject=new\n${second}\n`],
])('both certificates are read from a file with %s', (_, text) => {
  expect(readCertificates(text).map(serialOf)).toEqual([first, second].map(serialOf));
});

test.each([
  ['nothing', '', 'at least one certificate'],
  ['only a key', key, 'at least one certificate'],
  ['DER', new X509Certificate(first).raw, 'at least one certificate'],
  ['escaped line breaks', first.replaceAll('\n', String.raw`\n`), 'certificate 1 of 1 is damaged'],
  ['a cut in its first certificate', first.slice(0, 200) + second, 'certificate 1 of 2 is damaged'],
  ['a cut in its last certificate', `${first}\n${second.slice(0, 200)}`, 'certificate 2 of 2 is damaged'],
])('a file with %s is rejected', (_, content, message) => {
  expect(() => readCertificates(content)).toThrow(message);
});
