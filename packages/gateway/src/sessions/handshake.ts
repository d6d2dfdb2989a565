// A connection until it has a session: it may send one small frame, and has five seconds for it.

import { cutCode } from '@actor/client/wire';
import { type ActorError, isActorError, type Timer } from '@actor/core';
import type { AccessContext } from '../access/access.ts';
import { badFrame, tooManyHandshakes, unavailable } from '../access/failures.ts';
import type { RequestHeaders } from '../access/gate.ts';
import { closeCodes, type Connection, type ConnectionListener } from '../connection.ts';
import { causedBy } from '../limits.ts';
import { readFrame } from './frame.ts';
import { refusedFrame, requireExpectedUser } from './identity.ts';
import { homeOf, type Resume, type Sessions } from './sessions.ts';

export interface HandshakeContext extends AccessContext {
  readonly sessions: Sessions;
  /** Those that are under way. */
  readonly handshakes: Set<Handshake>;
  /**
   * Looks for a session at another node. What it resolves to joins the two: call it with the client's connection and its hello, or with
   * nothing when the client has gone.
   */
  readonly find: (session: string, headers: RequestHeaders) => Promise<Join | undefined>;
}

export type Join = (client?: { readonly connection: Connection; readonly hello: string }) => void;

const helloMaxBytes = 16_384;
const helloMs = 5_000;

export class Handshake implements ConnectionListener {
  readonly #context: HandshakeContext;
  readonly #connection: Connection;
  readonly #headers: RequestHeaders;
  readonly #timer: Timer;
  #hasHello = false;
  #isOver = false;

  /** @param headers - of a request whose origin is allowed */
  constructor(context: HandshakeContext, connection: Connection, headers: RequestHeaders) {
    this.#context = context;
    this.#connection = connection;
    this.#headers = headers;
    connection.listener = this;
    context.handshakes.add(this);
    const { runtime } = context;
    // After a blocked event loop timers come first, and the hello may be there, unread.
    this.#timer = runtime.after(helloMs, () =>
      runtime.macrotask(() => {
        if (!this.#hasHello) this.refuse(causedBy('helloMs', unavailable(`No hello within ${helloMs} ms.`)));
      }),
    );
  }

  received(text: string): void {
    if (this.#hasHello) return this.refuse(badFrame('A client waits for its welcome.'));
    this.#hasHello = true;
    this.#timer.cancel();
    void this.#greet(text)
      .catch((error: unknown) =>
        this.refuse(isActorError(error) ? error : unavailable('The gateway has failed.')),
      )
      // Not with the end of the connection: until now it has kept `authenticate` busy.
      .finally(() => this.#context.handshakes.delete(this));
  }

  drained(): void {}

  closed(): void {
    this.#isOver = true;
    this.#timer.cancel();
    if (!this.#hasHello) this.#context.handshakes.delete(this);
  }

  refuse(error: ActorError): void {
    if (this.#isOver) return;
    this.closed();
    this.#context.limits.hitBy(error);
    if (error.code === 'ACTOR_BAD_FRAME') this.#context.gate.refused('protocol');
    this.#connection.send(JSON.stringify(refusedFrame(error)));
    this.#connection.close(error.retryable ? cutCode : closeCodes.policy);
  }

  async #greet(hello: string): Promise<void> {
    const { gate, sessions, find, handshakes, settings } = this.#context;
    const [connection, headers] = [this.#connection, this.#headers];
    if (Buffer.byteLength(hello) > helloMaxBytes)
      throw causedBy(
        'helloMaxBytes',
        badFrame(`A hello, with its token, has at most ${helloMaxBytes} bytes.`),
      );
    // A socket is refused before its upgrade, but a tunnel is taken: its client would else think that the session is lost.
    if (handshakes.size > settings.handshakesMax) throw causedBy('handshakesMax', tooManyHandshakes());
    const { kind, fields } = readFrame(hello);
    if (kind !== 'hello') throw badFrame('The first frame is a hello.');
    const { token, session, seen } = fields;
    if (token !== undefined && typeof token !== 'string') throw badFrame('The token is no text.');
    const resume: Resume | undefined = typeof session === 'string' ? { session, seen } : undefined;
    if (resume !== undefined && homeOf(resume.session) !== sessions.home) {
      const join = await find(resume.session, headers);
      if (this.#isOver) return join?.();
      this.#isOver = join !== undefined;
      if (join !== undefined) return join({ connection, hello });
    }
    await gate.authenticate(gate.credentials(headers, token), (user) => {
      if (this.#isOver) return;
      requireExpectedUser(fields, user);
      sessions.join(connection, user, headers, resume);
      this.#isOver = true;
    });
  }
}
