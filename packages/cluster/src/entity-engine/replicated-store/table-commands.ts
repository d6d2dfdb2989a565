// Executes the decoded commands of the replicated state store on a replica, in memory or on disk.

import type {
  ListingChange,
  ReplicaTable,
  StateChange,
  StateLimits,
  StateWrite,
  TableChanges,
} from '@actor/core/plugin';
import type { QueueCommand } from './queue-codec.ts';
import type { CommandResult, StateCommand } from './state-codec.ts';
import { applyPatch } from './value-patch.ts';

const noLimits: StateLimits = { valueMaxBytes: Infinity, totalMaxBytes: Infinity };

export class StateCommandExecutor {
  /** See {@link StateMachine.expandedBytes}. */
  expandedBytes = 0;

  execute(
    table: ReplicaTable,
    command: StateCommand,
    listing: ListingChange | undefined,
    changes: TableChanges | undefined,
  ): CommandResult {
    const { name, row, times } = listing ?? {};
    const apply = (change: StateChange, limits: StateLimits): CommandResult =>
      table.change(command.key, change, limits, name) ?? 'taken';
    if (command.kind === 'claim') return apply(command, noLimits);
    const { kind, key, fence, limits } = command;
    if (kind === 'write' || kind === 'patch') {
      const write = kind === 'write' ? command.write : this.#expand(table.read(key).value, command.patch);
      return write === undefined
        ? 'outdated'
        : apply({ kind: 'write', write, fence, row, times, changes }, limits);
    }
    if (kind === 'row') return typeof row === 'object' ? apply({ kind, row, fence }, limits) : 'unknown';
    return times === undefined ? 'unknown' : apply({ kind, times, epoch: fence.epoch }, limits);
  }

  /** Returns the save that a patch stands for, or undefined if the patch doesn't fit the stored value. */
  #expand(base: Uint8Array | undefined, patch: Uint8Array): StateWrite | undefined {
    this.expandedBytes += base?.length ?? 0;
    const bytes = base && applyPatch(base, patch);
    return bytes && { kind: 'save', bytes };
  }
}

export function executeQueueCommand(
  table: ReplicaTable,
  command: Exclude<QueueCommand, { kind: 'write' }>,
): CommandResult {
  if (command.kind === 'update') table.queue.update(command.receiver, command.updates);
  return command.kind === 'clear' && !table.items.clear(command.range, command.limit) ? 'partial' : 'taken';
}
