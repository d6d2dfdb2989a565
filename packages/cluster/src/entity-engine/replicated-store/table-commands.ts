// Executes the decoded commands of the replicated state store on a replica, in memory or on disk.

import type { ListingChange, ReplicaTable, StateWrite, TableChanges } from '@actor/core/plugin';
import type { QueueCommand } from './queue-codec.ts';
import type { CommandResult, StateCommand } from './state-codec.ts';
import { applyPatch } from './value-patch.ts';

export class StateCommandExecutor {
  /** See {@link StateMachine.expandedBytes}. */
  expandedBytes = 0;

  execute(
    table: ReplicaTable,
    command: StateCommand,
    change: ListingChange | undefined,
    changes: TableChanges | undefined,
  ): CommandResult {
    const { key } = command;
    if (command.kind === 'claim') return table.claim(key, command.epoch, change?.name) ? 'taken' : 'outdated';
    const { kind, fence, limits } = command;
    if (kind === 'write' || kind === 'patch') {
      const write = kind === 'write' ? command.write : this.#expand(table.read(key).value, command.patch);
      if (write === undefined) return 'outdated';
      return table.write(key, write, fence, limits, change, changes) ?? 'taken';
    }
    const { name, row, times } = change ?? {};
    if (kind === 'row' && typeof row === 'object')
      return table.putRow(key, row, fence, limits, name) ?? 'taken';
    if (kind === 'row' || times === undefined) return 'unknown';
    return table.putTimes(key, times, fence.epoch, limits, name) ?? 'taken';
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
