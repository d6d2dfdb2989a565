// Finds and erases the inputs of one owner in the queues of `oneAtATime` and `debounce`, and lists those that can't start.

import type { ClusterManager, PendingWork, WorkScan } from '@actor/cluster';
import { type ActorRef, type Protocol, reliable } from '@actor/core';
import type { WaitOptions } from '@actor/workflow';
import type { Owner } from './owner.ts';
import type { InputCount, QueueMessages } from './queue-protocol.ts';

export type QueueFields = { waiting: number; isIdle?: boolean };

type QueueRef = ActorRef<Protocol<QueueMessages>>;

export async function eraseInputs(queue: QueueRef, owner: Owner, call: WaitOptions): Promise<void> {
  let after: string | undefined;
  do after = await reliable(queue).ask.erase({ owner, after }, call);
  while (after !== undefined);
}

async function countInputs(queue: QueueRef, owner: Owner, call: WaitOptions): Promise<number> {
  let [total, after]: [number, string | undefined] = [0, undefined];
  do {
    const { count, next }: InputCount = await queue.ask.count({ owner, after }, call);
    [total, after] = [total + count, next];
  } while (after !== undefined);
  return total;
}

/** Returns the queues' part of a search for work. A page covers one page of queues. */
export function createInputScan(cluster: ClusterManager, Queue: Protocol<QueueMessages>): WorkScan {
  return async ({ subject, isFailed, after, erases, timeoutMs }) => {
    const queues = cluster.entities<typeof Queue, QueueFields>(Queue);
    const call = { timeoutMs };
    const { items, next } = await queues.find({ after }, call);
    const found = items.map(async ({ id, isIdle }): Promise<PendingWork[]> => {
      if (isIdle === true) return [];
      if (isFailed || subject === undefined) {
        const input = await queues.get(id).ask.failed(undefined, call);
        if (input === undefined || (subject ?? input.subject) !== input.subject) return [];
        return [
          {
            kind: 'inputs',
            type: Queue.name,
            id,
            count: 1,
            failure: { error: input.error, key: input.runId },
          },
        ];
      }
      const owner = { startedBy: subject };
      const count = await countInputs(queues.get(id), owner, call);
      if (count === 0) return [];
      if (erases) await eraseInputs(queues.get(id), owner, call);
      return [{ kind: 'inputs', type: Queue.name, id, count }];
    });
    return { items: (await Promise.all(found)).flat(), next };
  };
}
