// Reads certificates for TLS. node:tls accepts any bytes as `ca`, and silently stops at the first block that it can't
// read. So a plugin checks an option with this parser, and gives TLS only what the parser has returned.

import { Buffer } from 'node:buffer';
import { X509Certificate } from 'node:crypto';

import { messageOf } from '../thrown.ts';
import type { OptionRule } from '../options/option-rule.ts';

/** Also matches a block that was cut off, so that it is reported instead of skipped. */
const certificatePattern =
  /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----(?:(?!-----)[^])*(?:-----END[^-]*-----)?/g;

/**
 * Returns each certificate of a PEM file as a PEM text of its own. Keys and other text between them are skipped.
 * @throws Error if there is no certificate, or one is damaged. The message continues the name of the option.
 * @experimental
 */
export function readCertificates(pem: string | Uint8Array): string[] {
  const blocks = Buffer.from(pem).toString('latin1').match(certificatePattern);
  if (blocks === null)
    throw new Error("must have at least one certificate in PEM format; a path or DER bytes can't be used");
  return blocks.map((block, index) => {
    const text = `${block}\n`;
    try {
      void new X509Certificate(text);
      return text;
    } catch (cause) {
      const which = `certificate ${index + 1} of ${blocks.length}`;
      throw new Error(`cannot be loaded, because ${which} is damaged: ${messageOf(cause)}`, { cause });
    }
  });
}

/**
 * Accepts what {@link readCertificates} can read.
 * @experimental
 */
export const certificatesRule: OptionRule = (value, show) => {
  if (typeof value !== 'string' && !(value instanceof Uint8Array))
    return `must be PEM as a string or bytes, not ${show(value)}`;
  try {
    readCertificates(value);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
};
