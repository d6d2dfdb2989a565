// Observes one member, which is one disk, through its writes and messages. A node whose disk was wiped
// restarts as a new member.
import type { StateMachine } from '@actor/core';
import type { LogState, LogWrite } from '@actor/core/plugin';
import type { Configuration } from '../../../../packages/raft/dist/core/index.js';
import { decodeFrame } from '../../../../packages/raft/dist/driver/wire.js';
import { DiskLog } from './disk-log.ts';
import type { Invariants } from './invariants.ts';
import type { Oracle } from './oracle.ts';
import { decode, Registers, type RegistersOptions } from './registers.ts';
import type { EventLog } from './event-log.ts';
import type { LogWatcher } from './watched-log.ts';

interface Identity {
  readonly id: number;
  readonly nodeId: string;
  readonly founding?: { readonly charter?: { readonly configuration: Configuration } };
}

const identityGroup = 0;
const controlGroup = 1;

export class Member implements LogWatcher {
  readonly name: string;
  readonly log: DiskLog = new DiskLog();
  readonly #invariants: Invariants;
  readonly #eventLog: EventLog | undefined;
  /** The member id, or 0 until it is known. */
  id = 0;
  /** The index of the last command that the member's state machine has applied. */
  applied = 0;
  /** Whether the member has stored the initial cluster state. */
  isBootstrapped = false;
  /** Whether a fault may have destroyed data on the member's disk. */
  isDamaged = false;
  /** The id of the member whose disk was copied. This member must never use that id. */
  readonly #original: number | undefined;

  constructor(name: string, invariants: Invariants, eventLog: EventLog | undefined, original?: number) {
    this.name = name;
    this.#original = original;
    this.#invariants = invariants;
    this.#eventLog = eventLog;
  }

  opened(group: number, state: LogState, terms: readonly number[]): void {
    if (group === identityGroup) this.#identify(state);
    if (group === controlGroup) this.#invariants.opened(this, state, terms);
  }

  writing(write: LogWrite): void {
    if (write.group === controlGroup) this.#invariants.writing(this, write);
  }

  written(write: LogWrite): void {
    if (write.group === identityGroup) this.#identify(write);
    if (write.group !== controlGroup) return;
    this.#eventLog?.written(this.name, write);
    this.#invariants.written(this, write);
  }

  createStateMachine(
    oracle: Oracle,
    habits: Pick<RegistersOptions, 'paddingBytes' | 'beforeSnapshot'>,
  ): StateMachine {
    return new Registers({
      ...habits,
      applied: (command, at, state) => {
        this.applied = at.index;
        this.#invariants.applied(this, at, state);
        oracle.applied(command, at.index);
      },
      restored: (index, state) => {
        this.applied = index;
        this.#invariants.restored(this, index, state);
      },
    });
  }

  /** Checks the messages of an outgoing Raft frame. */
  sent(frame: Uint8Array): void {
    for (const { group, message } of decodeFrame(frame).messages) {
      this.#eventLog?.message(this.name, message);
      if (group === controlGroup) this.#invariants.sent(this, message);
    }
  }

  #identify({ snapshot }: { readonly snapshot?: LogWrite['snapshot'] | undefined }): void {
    if (snapshot === undefined) return;
    const { id, nodeId, founding } = decode<Identity>(snapshot.data);
    // A copy, or an image of one, carries the id of another node until its process has claimed the disk.
    if (id === this.#original || !this.name.startsWith(`${nodeId}/`)) return;
    this.id = id;
    this.#invariants.joined(this);
    if (founding?.charter === undefined) return;
    this.isBootstrapped = true;
    this.#invariants.onBootstrapped(founding.charter.configuration);
  }
}
