// One row under one operation. It makes the users' calls, and records what the operation has done to each of them.
import assert from 'node:assert/strict';
import { isActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { RandomStream } from '@actor/core/testkit';
import type { TestCluster } from '@actor/testkit';
import { ConnectionError, type Deployment, type Process } from './deployment.ts';
import type { EntityName } from './operator.ts';
import { type Application, type Call, type Row, type Service, type User, users } from './row.ts';

type RecordedCall = { -readonly [K in keyof Call]: Call[K] };

export interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface CellContext {
  readonly test: TestCluster<Process>;
  readonly deployment: Deployment;
  readonly random: RandomStream;
  readonly scale: number;
}

const pauseMaxMs = 8_000;
const retryPauseMs = 2_000;
const attemptsMax = 100;
const textLength = 40;
const beforeAllCalls: Period = { fromMs: -Infinity, untilMs: -Infinity };

export class Cell {
  readonly row: Row;
  readonly application: Application;
  /** The attempts that a running node has rejected. */
  readonly failures: { readonly call: Call; readonly error: unknown }[] = [];
  readonly #context: CellContext;
  readonly #calls: RecordedCall[] = [];
  readonly #callListeners = new Map<User, (call: Call) => void>();
  /** The latest call of each user who is active. Starting again replaces the object, which ends the earlier loop. */
  readonly #sessions = new Map<User, { sent?: Promise<void> }>();

  constructor(row: Row, application: Application, context: CellContext) {
    this.row = row;
    this.application = application;
    this.#context = context;
  }

  /** The row on a node that runs the current code. */
  get service(): Service {
    return this.#context.test.app.services.get(this.application) as Service;
  }

  get calls(): readonly Call[] {
    return this.#calls;
  }

  callsOf(user: User): readonly Call[] {
    return this.#calls.filter((call) => call.user === user);
  }

  callsTo({ type, id }: EntityName): readonly Call[] {
    return this.#calls.filter((call) => {
      const entity = this.application.entityOf(call);
      return entity.type === type && entity.id === id;
    });
  }

  /** Resolves when the user starts another call. */
  nextCallOf(user: User): Promise<Call> {
    return new Promise((resolve) => this.#callListeners.set(user, resolve));
  }

  /** Returns the start of all texts of a user. */
  secretOf(user: User): string {
    return `secret:${this.row.feature}:${user}:`;
  }

  startCalls(): void {
    for (const user of users) void this.#keepCalling(user);
  }

  /** Resolves when the open calls of these users have ended. */
  async stopCalls(stopped: readonly User[] = users): Promise<void> {
    const sessions = stopped.map((user) => this.#sessions.get(user));
    for (const user of stopped) this.#sessions.delete(user);
    for (const session of sessions) await session?.sent;
  }

  /** @param isLate - True if the call's key or run id may have been forgotten. */
  repeat(call: RecordedCall, isLate: boolean): Promise<void> {
    call.isRepeatedLate = isLate;
    return this.#send(call);
  }

  /** Records that the entities of these calls went back, during `reset`, to a copy that was made during `copied`. */
  recordReset(
    by: NonNullable<Call['reset']>['by'],
    calls: readonly RecordedCall[],
    reset: Period,
    copied: Period = beforeAllCalls,
  ): void {
    for (const call of calls) {
      if (call.outcome === 'lost') continue;
      call.reset = { by, atMs: reset.untilMs };
      if (call.acknowledgedMs < copied.fromMs) continue;
      call.outcome =
        call.startedMs > copied.untilMs && call.acknowledgedMs < reset.fromMs ? 'lost' : 'unknown';
    }
  }

  /** Throws unless every call is acknowledged and the row's model holds. */
  async check(): Promise<void> {
    const open = this.#calls.find(({ acknowledgedMs }) => acknowledgedMs === Infinity);
    const failure = this.failures.findLast(({ call }) => call === open);
    assert(open === undefined, `${open?.id} keeps failing: ${messageOf(failure?.error)}`);
    for (const user of users) await this.service.check(user, this.callsOf(user));
  }

  async #keepCalling(user: User): Promise<void> {
    const { test, random, scale } = this.#context;
    const session: { sent?: Promise<void> } = {};
    this.#sessions.set(user, session);
    while (this.#sessions.get(user) === session) {
      const number = this.callsOf(user).length;
      const call: RecordedCall = {
        user,
        number,
        id: `${user}-${number}`,
        text: `${this.secretOf(user)}${number}`.padEnd(textLength * scale, '.'),
        startedMs: test.now(),
        acknowledgedMs: Infinity,
        outcome: 'stored',
      };
      this.#calls.push(call);
      this.#callListeners.get(user)?.(call);
      await (session.sent = this.#send(call));
      await test.sleep(random.below(pauseMaxMs / scale));
    }
  }

  async #send(call: RecordedCall): Promise<void> {
    const { test, deployment } = this.#context;
    call.acknowledgedMs = Infinity;
    for (let attempt = 0; attempt < attemptsMax; attempt++)
      try {
        await deployment.request(this.application, async (service) => {
          if (service.call === undefined) throw new ConnectionError('This code lacks the feature.');
          await service.call(call).catch((error: unknown) => {
            // A key can outlast its reply. This error also confirms that the call has taken effect.
            if (!(call.isRepeatedLate !== undefined && isActorError(error, 'ACTOR_REPLY_EXPIRED')))
              throw error;
          });
        });
        call.acknowledgedMs = test.now();
        return;
      } catch (error) {
        if (!(error instanceof ConnectionError)) this.failures.push({ call, error });
        await test.sleep(retryPauseMs);
      }
  }
}
