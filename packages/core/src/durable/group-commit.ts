// Stores the finished transactions of one entity in groups. At most one write is in flight, and the calls that finish
// meanwhile form the next group. A call is released only when everything that its handler saw is stored, so reads and
// refusals wait too. After a failed write, nothing more is written, unless only its handler's statements have failed.

import type { PendingWrite } from '../kernel/transaction-store.ts';
import { StatementsFailedError } from './joined-statements.ts';

/** Why a call was not stored: its own write has failed, or it was never written. */
export type NotStored = { readonly kind: 'failed'; readonly error: unknown } | { readonly kind: 'skipped' };

/** A call whose handler has ended. */
export interface WaitingCall {
  /** Called once, with undefined if the call is stored. It must not throw. */
  release(notStored: NotStored | undefined): void;
}

/** A call and what it stores. */
export interface CallWithWrite {
  readonly call: WaitingCall;
  /** `openWrite`, a new write, or undefined if the call stores nothing. */
  readonly write: PendingWrite | undefined;
}

/** Rolls back a call whose statements have failed, and returns what takes its place. */
type Recover = (error: unknown) => CallWithWrite;

export interface GroupCommitOwner {
  /** Returns false if the entity has stopped or lost its lease, so that no write may start. */
  mayWrite(): boolean;
  onWriteStarted(written: Promise<unknown>): void;
  /** Called when a write has ended, before its calls are released. */
  onWritten(write: PendingWrite, notStored: NotStored | undefined): void;
  /** Called when the first call starts to wait. */
  onBusy(): void;
  /** Called when a group has been released. */
  onReleased(isIdle: boolean): void;
}

interface Group {
  /** Undefined while no call of the group has anything to store. */
  write: PendingWrite | undefined;
  readonly calls: WaitingCall[];
  isStarted: boolean;
  readonly recover?: Recover | undefined;
}

const callsPerGroupMax = 256;
const skipped: NotStored = { kind: 'skipped' };

const isExclusive = ({ write }: Group): boolean => write?.isExclusive === true;

export class GroupCommit {
  readonly #owner: GroupCommitOwner;
  /**
   * The groups that are not stored yet, oldest first. No handler starts while there are three. A view read that waits
   * for the writes may add a fourth.
   */
  readonly #groups: Group[] = [];
  #hasFailed = false;

  constructor(owner: GroupCommitOwner) {
    this.#owner = owner;
  }

  get isIdle(): boolean {
    return this.#groups.length === 0;
  }

  /**
   * True while no further handler may start. All groups are checked for an exclusive write, because a waiting view read
   * may have added a group behind it.
   */
  get isFull(): boolean {
    return this.#hasFailed || this.#groups.length > 2 || this.#groups.some(isExclusive);
  }

  /** The write to which the next transaction may be added. */
  get openWrite(): PendingWrite | undefined {
    return this.#openGroup?.write;
  }

  get #openGroup(): Group | undefined {
    const last = this.#groups.at(-1);
    if (last === undefined || last.isStarted || isExclusive(last)) return undefined;
    return last.calls.length < callsPerGroupMax ? last : undefined;
  }

  /**
   * Releases a call once all earlier calls and its own `write` are stored. The write starts at the next `flush`.
   * @param write - `openWrite`, a new write, or undefined if the call stores nothing
   * @param recover - required if the write has statements, which make it exclusive
   */
  add(call: WaitingCall, write: PendingWrite | undefined, recover?: Recover): void {
    if (this.#hasFailed) return call.release(skipped);
    if (this.isIdle) {
      if (write === undefined) return call.release(undefined);
      this.#owner.onBusy();
    }
    const open = this.#openGroup;
    const isShared =
      open?.write === undefined ? write?.isExclusive !== true : (write ?? open.write) === open.write;
    if (open === undefined || !isShared)
      this.#groups.push({ write, calls: [call], isStarted: false, recover });
    else {
      open.write ??= write;
      open.calls.push(call);
    }
  }

  /** Starts the oldest group's write, unless one is in flight. */
  flush(): void {
    const [group] = this.#groups;
    if (group === undefined || group.isStarted) return;
    group.isStarted = true;
    const { write } = group;
    if (write === undefined) this.#release(undefined);
    else if (!this.#owner.mayWrite()) this.#release(skipped);
    else {
      const written = write.run();
      written.then(
        () => this.#onWriteEnd(group, write, undefined),
        (error: unknown) => this.#onWriteEnd(group, write, { kind: 'failed', error }),
      );
      this.#owner.onWriteStarted(written);
    }
  }

  /** Releases all calls without waiting any longer. Those of the write in flight get `error`. */
  abort(error: unknown): void {
    const [group] = this.#groups;
    if (group !== undefined) this.#release(group.isStarted ? { kind: 'failed', error } : skipped);
  }

  #onWriteEnd(group: Group, write: PendingWrite, notStored: NotStored | undefined): void {
    if (this.#groups[0] !== group) return;
    if (group.recover && notStored?.kind === 'failed' && notStored.error instanceof StatementsFailedError) {
      const next = group.recover(notStored.error.cause);
      this.#groups[0] = { write: next.write, calls: [next.call], isStarted: false };
      return this.flush();
    }
    this.#owner.onWritten(write, notStored);
    this.#release(notStored);
  }

  /** Releases the oldest group. If it is not stored, the later groups are released too, because they depend on it. */
  #release(notStored: NotStored | undefined): void {
    this.#hasFailed ||= notStored !== undefined;
    const [oldest, ...later] = this.#groups.splice(0, notStored === undefined ? 1 : Infinity);
    for (const call of oldest?.calls ?? []) call.release(notStored);
    for (const { calls } of later) for (const call of calls) call.release(skipped);
    this.#owner.onReleased(this.isIdle);
    this.flush();
  }
}
