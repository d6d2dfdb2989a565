// The gateway's side of a session: one client's calls and subscriptions, over one connection after the other. It ends when the client leaves, stays
// away for too long, or breaks the protocol.

import { counts, cutCode, type Welcome, weightOf } from '@actor/client/wire';
import { type ActorError, isActorError, type User } from '@actor/core';
import { badFrame, failureOf, unauthenticated, unavailable } from '../access/failures.ts';
import { closeCodes, type Connection, type ConnectionListener } from '../connection.ts';
import { TokenBucket } from '../token-bucket.ts';
import { type Caller, Calls, type CallsContext } from './calls.ts';
import { type CallFrame, type Frame, isCall, isCount, readFrame } from './frame.ts';
import { Inbox, type InboxReader, type Waiting, windowBytes } from './inbox.ts';
import { Login } from './login.ts';
import { Outbox } from './outbox.ts';
import type { Subject } from './subject.ts';
import { Subscriptions, type SubscriptionsContext } from './subscriptions.ts';

export interface SessionContext extends CallsContext, SubscriptionsContext {
  readonly ended: (session: Session) => void;
}

/** Frames that are no calls wait for no turn. A client that sends more of them for each call that it may make is cut. */
const othersPerCall = 100;

export class Session implements ConnectionListener, InboxReader, Caller {
  readonly id: string;
  readonly outbox: Outbox;
  /** From this time on the client is to go to another node. */
  moveAtMs: number = Infinity;
  readonly #context: SessionContext;
  readonly #inbox: Inbox;
  #login: Login;
  // Made when they are needed: an idle client costs little more than its socket.
  #calls: Calls | undefined;
  #subscriptions: Subscriptions | undefined;
  #others: TokenBucket | undefined;
  /** When the next beat is due; while it is cut, its end. */
  #dueMs = 0;
  #recheckAtMs: number;
  #isMoving = false;
  /** `soon`: at the end of this turn. `later`: when the connection has room. */
  #owesSeen: 'soon' | 'later' | undefined;
  #isEnded = false;

  constructor(context: SessionContext, id: string, subject: Subject, login: Login) {
    this.#context = context;
    this.id = id;
    this.outbox = new Outbox(subject);
    this.#inbox = new Inbox(context, this);
    this.#login = login;
    this.#recheckAtMs = context.runtime.monotonicMs() + context.settings.recheckMs;
  }

  get user(): User {
    return this.#login.user;
  }

  get isCut(): boolean {
    return this.outbox.connection === undefined;
  }

  get openCalls(): number {
    return this.#calls?.size ?? 0;
  }

  /** The connection takes the place of the one before. */
  connect(connection: Connection, login: Login): void {
    const { runtime, settings } = this.#context;
    const { frameMaxBytes, beatMs } = settings;
    this.outbox.connection?.close(cutCode);
    this.outbox.connection = connection;
    connection.listener = this;
    this.#dueMs = runtime.monotonicMs() + beatMs;
    this.#isMoving = false;
    const welcome: Welcome = {
      welcome: this.id,
      seen: this.#inbox.rewind(),
      frameMaxBytes,
      windowBytes,
      beatMs,
    };
    this.outbox.say(welcome);
    this.outbox.repeat();
    this.#subscriptions?.resumed();
    this.#logIn(login);
    this.drained();
  }

  /** What is due by the clock. */
  tick(nowMs: number, wallMs: number): void {
    const { outbox } = this;
    if (nowMs >= this.#recheckAtMs) this.#recheck();
    if (this.isCut) return nowMs >= this.#dueMs ? this.end() : undefined;
    if (this.#login.isExpired(wallMs)) return this.#cut();
    if (this.#login.isDue(wallMs)) outbox.say({ renew: 1 });
    if (nowMs >= this.#dueMs) {
      this.#dueMs = nowMs + this.#context.settings.beatMs;
      this.#beat();
    }
    if (nowMs >= this.moveAtMs && !this.#isMoving) {
      this.#isMoving = true;
      outbox.say({ moving: 1 });
    }
    // A stream that was let go on may have had nothing to say, and so has left room for the next.
    this.#calls?.serving.resume();
  }

  /** @param error - what the client is told; without one it has left, or will find out */
  end(error?: ActorError): void {
    if (error !== undefined) this.outbox.say({ refused: 1, ...failureOf(error) });
    this.outbox.connection?.close(error?.retryable === false ? closeCodes.policy : closeCodes.restart);
    this.#finish(false);
  }

  // What the connection tells.

  received(text: string): void {
    try {
      const frame = readFrame(text);
      const isCounted = counts(frame.kind);
      if (isCounted) this.progressed();
      if (isCounted && !this.#inbox.count()) return;
      if (isCall(frame)) this.#inbox.add(frame, weightOf(text));
      else this.#control(frame);
    } catch (error) {
      if (!isActorError(error)) throw error;
      this.#context.gate.refused('protocol');
      this.end(error);
    }
  }

  drained(): void {
    if (this.#owesSeen === 'later') this.progressed();
    this.#subscriptions?.catchUp();
    this.proceed();
    this.#calls?.serving.resume();
  }

  closed(code: number): void {
    this.outbox.connection = undefined;
    if (code === closeCodes.normal || code === closeCodes.goingAway) this.#finish(true);
    else this.#cut();
  }

  // What the inbox and the calls ask for.

  canBegin({ kind, head }: CallFrame): boolean {
    const { runtime, settings } = this.#context;
    if (this.#login.isExpired(runtime.wallMs()) || this.outbox.bytes >= settings.sessionMaxBytes)
      return false;
    return head === null || kind === 'subscribe' || this.#calls?.isBusy !== true;
  }

  async begin(call: Waiting): Promise<void> {
    const { kind, head } = call.frame;
    if (this.#login.isExpired(this.#context.runtime.wallMs())) return;
    if (head !== null && (this.#calls?.serving.has(head) === true || this.#subscriptions?.has(head) === true))
      return this.end(badFrame(`The call ${head} is open already.`));
    if (kind === 'subscribe')
      return (this.#subscriptions ??= new Subscriptions(this.#context, this)).begin(call);
    return (this.#calls ??= new Calls(this.#context, this)).begin(call);
  }

  /** Also where `seen` has not grown, the client gets it: it takes silence for a dead connection. */
  progressed(): void {
    if (this.#owesSeen === 'soon') return;
    this.#owesSeen = 'soon';
    this.#context.runtime.macrotask(() => {
      this.#owesSeen = this.outbox.isFull ? 'later' : undefined;
      if (this.#owesSeen === undefined) this.outbox.say({ seen: this.#inbox.seen });
    });
  }

  proceed(): void {
    this.#inbox.wake();
  }

  makeRoom(bytes: number): boolean {
    const { subject } = this.outbox;
    return subject.makeRoom(() => subject.bytes + bytes <= this.#context.settings.subjectMaxBytes, this);
  }

  #control({ kind, head, fields }: Frame): void {
    const { runtime, settings } = this.#context;
    this.#others ??= new TokenBucket(othersPerCall * Math.max(settings.callsPerSecond, 100));
    if (this.#others.take(runtime.monotonicMs()) > 0) return this.#cut();
    if (kind === 'beat') this.#beat();
    else if (kind === 'token') this.#renew(head);
    else if (kind === 'seen') {
      if (!this.outbox.acknowledge(head)) throw badFrame('The client has seen a frame that was not sent.');
      this.drained();
    } else if (kind === 'credit' && isCount(head) && isCount(fields['n']))
      this.#calls?.serving.grant(head, fields['n']);
    else if (kind === 'cancel' && isCount(head)) {
      this.#inbox.cancel(head);
      this.#calls?.serving.cancel(head, false);
      this.#subscriptions?.cancel(head);
    }
  }

  #beat(): void {
    if (!this.outbox.isFull) this.outbox.say({ beat: 1 });
  }

  #renew(token: unknown): void {
    const { gate, runtime } = this.#context;
    const login = this.#login;
    const { headers, isAsked } = login;
    if (typeof token !== 'string' || !isAsked || headers === undefined) return;
    login.isAsked = false;
    const isCurrent = (): boolean => this.#login === login && !this.#isEnded;
    const admit = (user: User): void => {
      if (user.subject !== login.user.subject)
        throw unauthenticated('The new token is that of another user.');
      if (isCurrent()) this.#logIn(new Login(user, headers, runtime.wallMs()));
    };
    // Where nothing was decided, the token before still holds.
    gate.authenticate(gate.credentials(headers, token), admit).catch((error: ActorError) => {
      if (isCurrent() && !error.retryable) this.end(error);
    });
  }

  #logIn(login: Login): void {
    this.#login = login;
    this.#recheck();
    this.proceed();
  }

  #recheck(): void {
    const { runtime, settings } = this.#context;
    this.#recheckAtMs = runtime.monotonicMs() + settings.recheckMs;
    this.#calls?.recheck();
    this.#subscriptions?.recheck();
  }

  #cut(): void {
    const { runtime, settings } = this.#context;
    this.outbox.connection?.close(cutCode);
    this.outbox.connection = undefined;
    this.#dueMs = runtime.monotonicMs() + settings.resumeMs;
  }

  #finish(keepsTells: boolean): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.outbox.connection = undefined;
    this.outbox.end();
    this.#inbox.end(keepsTells);
    this.#calls?.serving.stop(unavailable('The session of the client has ended.', 'unknown'));
    this.#subscriptions?.end();
    this.#context.ended(this);
  }
}
