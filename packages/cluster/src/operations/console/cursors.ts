// Replaces pagination cursors with opaque tokens. A cursor contains the field values of the last entity on a
// page, so it must not reach the browser if the entity type hides its data from the console with the
// `inspect` option.

import { Buffer } from 'node:buffer';
import { ActorError, type Runtime } from '@actor/core';
import { setNewest } from '../../primitives/bounded-map.ts';

const cursorsMax = 1_000;

export class CursorTokens {
  readonly #runtime: Runtime;
  readonly #cursorsByToken = new Map<string, string>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  createToken(cursor: string): string {
    const token = Buffer.from(this.#runtime.randomBytes(12)).toString('base64url');
    setNewest(this.#cursorsByToken, token, cursor, cursorsMax);
    return token;
  }

  get(token: string): string {
    const cursor = this.#cursorsByToken.get(token);
    if (cursor !== undefined) return cursor;
    throw new ActorError('ACTOR_CONFIG_INVALID', 'The pagination cursor has expired. Run the search again.');
  }
}
