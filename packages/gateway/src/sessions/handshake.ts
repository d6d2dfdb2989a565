// Handles a new connection until it has a session. The client must send one small hello frame within five
// seconds.

import { cutCode } from '@actor/client/wire';
import { type ActorError, isActorError, type Timer } from '@actor/core';
import type { AccessContext } from '../access/access.ts';
import { badFrameError, tooManyHandshakesError, unavailable } from '../access/failures.ts';
import type { RequestHeaders } from '../access/authenticator.ts';
import { negotiateVersion } from '../access/client-version.ts';
import { Login } from '../access/login.ts';
import { closeCodes, type Connection, type ConnectionListener } from '../connection.ts';
import { markCausedByLimit } from '../limits.ts';
import { readFrame } from './frame.ts';
import { createRefusedFrame, requireExpectedUser } from './identity.ts';
import { gatewayIdOfSession, type ResumeRequest, type Sessions } from './sessions.ts';

export interface HandshakeContext extends AccessContext {
  readonly sessions: Sessions;
  /** The handshakes that are in progress. */
  readonly handshakes: Set<Handshake>;
  /**
   * Searches for a session on another node. If it is found, resolves to a function that connects the client
   * to it. Call that function with the client's connection and hello frame, or with no argument if the client
   * has disconnected.
   */
  readonly findSession: (session: string, headers: RequestHeaders) => Promise<ConnectToSession | undefined>;
}

export type ConnectToSession = (client?: { readonly connection: Connection; readonly hello: string }) => void;

const helloMaxBytes = 16_384;
const helloTimeoutMs = 5_000;

export class Handshake implements ConnectionListener {
  readonly #context: HandshakeContext;
  readonly #connection: Connection;
  readonly #headers: RequestHeaders;
  readonly #timer: Timer;
  #hasHello = false;
  #isFinished = false;

  /**
   * Starts waiting for the hello frame.
   * @param headers - The headers of a request whose origin is allowed.
   */
  constructor(context: HandshakeContext, connection: Connection, headers: RequestHeaders) {
    this.#context = context;
    this.#connection = connection;
    this.#headers = headers;
    connection.listener = this;
    context.handshakes.add(this);
    const { runtime } = context;
    // Defer the timeout by one macrotask. After the event loop was blocked, timers run before I/O, so the
    // hello frame may have arrived without being read yet.
    this.#timer = runtime.after(helloTimeoutMs, () =>
      runtime.macrotask(() => {
        if (!this.#hasHello)
          this.refuse(
            markCausedByLimit(
              'helloMs',
              unavailable(`The client sent no hello frame within ${helloTimeoutMs} ms.`),
            ),
          );
      }),
    );
  }

  received(text: string): void {
    if (this.#hasHello)
      return this.refuse(
        badFrameError('The client must wait for the welcome frame before it sends other frames.'),
      );
    this.#hasHello = true;
    this.#timer.cancel();
    void this.#handleHello(text)
      .catch((error: unknown) =>
        this.refuse(
          isActorError(error)
            ? error
            : unavailable('The handshake failed because of an internal gateway error.'),
        ),
      )
      // The handshake counts towards `handshakesMax` until `authenticate` finishes, even if the connection
      // closes earlier.
      .finally(() => this.#context.handshakes.delete(this));
  }

  drained(): void {}

  closed(): void {
    this.#isFinished = true;
    this.#timer.cancel();
    if (!this.#hasHello) this.#context.handshakes.delete(this);
  }

  refuse(error: ActorError): void {
    if (this.#isFinished) return;
    this.closed();
    this.#context.limits.recordHitFromError(error);
    if (error.code === 'ACTOR_BAD_FRAME') this.#context.authenticator.countRefusal('protocol');
    this.#connection.send(JSON.stringify(createRefusedFrame(error)));
    this.#connection.close(error.retryable ? cutCode : closeCodes.policy);
  }

  async #handleHello(hello: string): Promise<void> {
    const { authenticator, sessions, findSession, handshakes, settings } = this.#context;
    const [connection, headers] = [this.#connection, this.#headers];
    if (Buffer.byteLength(hello) > helloMaxBytes)
      throw markCausedByLimit(
        'helloMaxBytes',
        badFrameError(`The hello frame, including the token, must be at most ${helloMaxBytes} bytes.`),
      );
    // Enforce the limit on concurrent handshakes. A direct WebSocket has already been checked before its
    // upgrade, but a connection that another node relays has not. Refusing to open the relay's tunnel is not
    // an option, because the client would conclude that its session is lost.
    if (handshakes.size > settings.handshakesMax)
      throw markCausedByLimit('handshakesMax', tooManyHandshakesError());
    const { kind, fields } = readFrame(hello);
    if (kind !== 'hello') throw badFrameError('The first frame must be a hello frame.');
    const version = negotiateVersion(authenticator, fields['version']);
    const { token, session, seen, backlog } = fields;
    if (token !== undefined && typeof token !== 'string') throw badFrameError('The token must be a string.');
    const resume: ResumeRequest | undefined = typeof session === 'string' ? { session, seen } : undefined;
    if (resume !== undefined && gatewayIdOfSession(resume.session) !== sessions.gatewayId) {
      const join = await findSession(resume.session, headers);
      if (this.#isFinished) return join?.();
      this.#isFinished = join !== undefined;
      if (join !== undefined) return join({ connection, hello });
    }
    await authenticator.authenticate(authenticator.readCredentials(headers, token), (user) => {
      if (this.#isFinished) return;
      requireExpectedUser(fields, version, user);
      const login = new Login(this.#context, user, headers, token);
      sessions.attachConnection(connection, login, { version, resume, backlog });
      this.#isFinished = true;
    });
  }
}
