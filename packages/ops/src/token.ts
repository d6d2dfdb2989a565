// The admin token as it travels in an `Authorization` header. HTTP drops whitespace around a header's value, so the endpoint and the
// command line both trim the token, such as the line break at the end of a file.

import { maxHeaderSize } from 'node:http';

/** Leaves room for the other headers of a request. */
const tokenMaxLength = maxHeaderSize - 1_024;

/** Returns why no request can carry the trimmed token, or undefined. The reason never quotes the token. */
export function unsendableToken(token: string): string | undefined {
  if (/[^\t\x20-\x7e\xa0-\xff]/.test(token))
    return 'contains a line break or another character that an HTTP header cannot carry. Use ASCII, as from: openssl rand -base64 32';
  return token.length > tokenMaxLength
    ? `is too long for an HTTP header. Use at most ${tokenMaxLength} characters`
    : undefined;
}
