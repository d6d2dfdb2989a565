// A disk as the group knows it, watched from outside. A node whose disk was wiped comes back as another member.
import type { LogState, LogWrite, StateMachine } from '@actor/core';
import type { Configuration } from '@actor/raft/core';
// What reads the messages is the built package, never a copy with a bug in it.
import { decodeFrame } from '../../../../packages/raft/dist/driver/wire.js';
import { DiskLog } from './disk-log.ts';
import type { Invariants } from './invariants.ts';
import type { Oracle } from './oracle.ts';
import { decode, Registers, type RegistersOptions } from './registers.ts';
import type { Story } from './story.ts';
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
  readonly #story: Story | undefined;
  /** What the group calls it. */
  id = 0;
  /** The last command that its state machine has. */
  applied = 0;
  /** It knows the cluster that was founded. */
  isFounded = false;
  /** What it had may be gone. */
  isHurt = false;
  /** The member whose disk it was copied from: it must not be that one. */
  readonly #original: number | undefined;

  constructor(name: string, invariants: Invariants, story: Story | undefined, original?: number) {
    this.name = name;
    this.#original = original;
    this.#invariants = invariants;
    this.#story = story;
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
    this.#story?.written(this.name, write);
    this.#invariants.written(this, write);
  }

  machine(oracle: Oracle, habits: Pick<RegistersOptions, 'ballastBytes' | 'held'>): StateMachine {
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

  /** A frame of Raft's messages leaves. */
  sent(frame: Uint8Array): void {
    for (const { group, message } of decodeFrame(frame).messages) {
      this.#story?.message(this.name, message);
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
    this.isFounded = true;
    this.#invariants.founded(founding.charter.configuration);
  }
}
