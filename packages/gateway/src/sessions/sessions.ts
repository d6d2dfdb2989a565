// Manages the sessions on this node. A single timer drives all of them.

import type { ActorError, Timer } from '@actor/core';
import { Deadlines } from '@actor/core/internal';
import { publicError, shuttingDownError, unavailable } from '../access/failures.ts';
import type { Login } from '../access/login.ts';
import type { Connection } from '../connection.ts';
import { randomId } from '../context.ts';
import type { ViewsContext } from '../views/shared-views.ts';
import { Broadcasts } from './broadcasts.ts';
import { CatchUpAllowances } from './catch-up.ts';
import { hashSubjectToUserId } from './identity.ts';
import { Session, type SessionContext } from './session.ts';

/** The fields of a hello frame with which a client resumes a session. */
export interface ResumeRequest {
  readonly session: string;
  readonly seen: unknown;
}

/** What a hello frame asks of its session. */
interface SessionRequest {
  /** The version that the connection uses. */
  readonly version: number;
  readonly resume: ResumeRequest | undefined;
  readonly backlog: unknown;
}

const tickMaxMs = 1_000;
/**
 * How often the sessions' timer fires while the node is draining. The interval is short, so that the requests
 * to move to another node are spread evenly over time.
 */
const drainTickMs = 25;

/** Returns the id of the gateway that holds a session. */
export const gatewayIdOfSession = (session: string): string => session.split('.', 1)[0] ?? '';

export class Sessions {
  /**
   * The id of this gateway. It changes on every start, so that sessions from before a restart are not routed
   * here.
   */
  readonly gatewayId: string;
  readonly #context: SessionContext;
  readonly #sessionsById = new Map<string, Session>();
  readonly #allowances: CatchUpAllowances;
  #timer: Timer | undefined;
  #isDraining = false;

  constructor(context: ViewsContext) {
    const [deadlines, broadcasts] = [new Deadlines(context.runtime), new Broadcasts(context)];
    this.#context = { ...context, deadlines, broadcasts, ended: (session) => this.#removeSession(session) };
    this.#allowances = new CatchUpAllowances(context);
    this.gatewayId = randomId(context.runtime, 9);
  }

  get size(): number {
    return this.#sessionsById.size;
  }

  /** The number of distinct topics that the sessions subscribe to. */
  get topicCount(): number {
    return this.#context.broadcasts.size;
  }

  has(id: string): boolean {
    return this.#sessionsById.get(id)?.isOpen === true;
  }

  collectStats(): Readonly<Record<'sessions' | 'cut' | 'calls' | 'topics', number>> {
    let [cut, calls] = [0, 0];
    for (const session of this.#sessionsById.values()) {
      if (session.isDisconnected) cut += 1;
      calls += session.openCallCount;
    }
    return { sessions: this.#sessionsById.size, cut, calls, topics: this.#context.broadcasts.size };
  }

  /**
   * Attaches the connection to the session that it resumes, or to a new session.
   * @throws {@link ActorError} the error with which to refuse the client.
   */
  attachConnection(connection: Connection, login: Login, { version, resume, backlog }: SessionRequest): void {
    const { user } = login;
    const existing = resume && this.#sessionsById.get(resume.session);
    const connect = (session: Session): void =>
      session.connect(connection, version, login, this.#allowances.begin(user.subject, backlog));
    if (existing?.isOpen !== true) return connect(this.#createSession(login));
    if (existing.user.subject !== user.subject)
      throw publicError('ACTOR_UNAUTHENTICATED', 'The session belongs to a different user.');
    // The hello frame says how many frames the client has received. If the client has already acknowledged
    // more than that, this hello is stale: while it was being authenticated, the client gave up and resumed
    // the session on a newer connection. Refuse the stale connection.
    if (!existing.sendQueue.acknowledge(resume?.seen))
      throw unavailable('This hello frame is stale: the session has continued on another connection.');
    connect(existing);
  }

  /** Asks all clients to move to another node, and rejects new sessions from now on. */
  drain(spreadMs: number): void {
    this.#isDraining = true;
    this.scheduleClientMoves(spreadMs);
  }

  /** Asks each client to move to another node, at a random time within `spreadMs`. */
  scheduleClientMoves(spreadMs: number): void {
    const { runtime } = this.#context;
    for (const session of this.#sessionsById.values())
      session.move(runtime.monotonicMs() + runtime.random() * spreadMs);
    this.#tick();
  }

  /** Rechecks each session of the user. A result is false if `authenticate` failed. */
  recheck(subject: string): Promise<readonly boolean[]> {
    return Promise.all(this.#context.subjects.get(subject).sessions.map((session) => session.recheck()));
  }

  /** Ends the sessions of one subject, or all sessions. */
  end(error?: ActorError, subject?: string): void {
    const sessions =
      subject === undefined ? this.#sessionsById.values() : this.#context.subjects.get(subject).sessions;
    for (const session of [...sessions]) session.end(error);
  }

  #createSession(login: Login): Session {
    const { settings, runtime, authenticator, subjects, limits } = this.#context;
    const { subjectSessionsMax, sessionsMax } = settings;
    if (this.#isDraining) throw shuttingDownError();
    const subject = subjects.get(login.user.subject);
    const hasCapacity = (): boolean =>
      subject.sessions.length < subjectSessionsMax && this.#sessionsById.size < sessionsMax;
    const limit = this.#sessionsById.size < sessionsMax ? 'subjectSessionsMax' : 'sessionsMax';
    if (!hasCapacity()) limits.recordHit(limit, { subject: subject.name });
    if (!subject.evictDisconnectedSessionsUntil(hasCapacity)) {
      authenticator.countRefusal('limit');
      throw publicError('ACTOR_STREAMS_FULL', `The gateway has too many sessions (${limit}).`);
    }
    const id = `${this.gatewayId}.${randomId(runtime, 16)}.${hashSubjectToUserId(subject.name)}`;
    const session = new Session(this.#context, id, subject, login);
    subject.addSession(session);
    this.#sessionsById.set(session.id, session);
    if (this.#timer === undefined) this.#scheduleTick();
    return session;
  }

  #removeSession(session: Session): void {
    this.#sessionsById.delete(session.id);
    session.sendQueue.subject.removeSession(session);
    if (this.#sessionsById.size === 0) this.#scheduleTick();
  }

  #tick(): void {
    const { runtime } = this.#context;
    const [nowMs, wallMs] = [runtime.monotonicMs(), runtime.wallMs()];
    for (const session of this.#sessionsById.values()) session.tick(nowMs, wallMs);
    this.#scheduleTick();
  }

  #scheduleTick(): void {
    const { runtime, settings } = this.#context;
    const { beatMs, resumeMs, recheckMs } = settings;
    const tickMs = this.#isDraining
      ? drainTickMs
      : Math.min(tickMaxMs, Math.min(beatMs, resumeMs, recheckMs) / 4);
    this.#timer?.cancel();
    this.#timer = this.#sessionsById.size === 0 ? undefined : runtime.after(tickMs, () => this.#tick());
  }
}
