// Validates the connection string before connecting. The `pg` driver parses some malformed strings as a
// different server address, and the node would then try to connect to that address forever.

import type { ActorError } from '@actor/core';
import { messageOf, optionsError } from '@actor/core/plugin';
import pg from 'pg';

/**
 * Matches a connection string whose password contains an unescaped `/`, `?` or `#`. The driver would mistake
 * the user name in such a string for the host. A valid string whose database name contains `@` doesn't match.
 */
const unescapedPasswordPattern = /^[\w+.-]+:\/\/[^@/?#]*:[^@/?#]*[/?#][^=]*@[^?]*\//;
const encodingHint = 'encode the user and the password with encodeURIComponent()';

/**
 * Checks the syntax of a connection string.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, with a message that omits the password.
 */
export function assertConnectionString(connectionString: string | undefined): void {
  if (connectionString === undefined) return;
  let client: pg.Client;
  try {
    client = new pg.Client({ connectionString });
  } catch (error) {
    // A TypeError or URIError means that the URL is malformed. Any other error means that a file named in the
    // connection string, such as a certificate, can't be read.
    const isUrl = error instanceof TypeError || error instanceof URIError;
    throw invalidConnectionString(isUrl ? encodingHint : messageOf(error), error);
  }
  if (connectionString !== '' && !/^([/?]|socket:|[\w+.-]+:\/)/.test(connectionString))
    throw invalidConnectionString('it must start with postgres://');
  if (unescapedPasswordPattern.test(connectionString)) throw invalidConnectionString(encodingHint);
  if (client.host.includes(',')) throw invalidConnectionString('it must name a single host');
  if (!(client.port >= 0 && client.port <= 65_535))
    throw invalidConnectionString('the port must be a number from 0 to 65535');
}

/** Returns the host and port to which a valid connection string leads. */
export function addressOf(connectionString: string | undefined): string | undefined {
  if (connectionString === undefined) return undefined;
  const { host, port } = new pg.Client({ connectionString });
  return `${host}:${port}`;
}

function invalidConnectionString(hint: string, cause?: unknown): ActorError {
  const message = `must have the form postgres://user:password@host:5432/database; ${hint}`;
  return optionsError([{ path: 'connectionString', message }], { cause });
}
