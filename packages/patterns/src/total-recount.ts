// Hosts the singleton that recounts a total. Nothing tells a node that its code has changed. So the singleton makes a
// pass when it starts, and whenever the cluster's nodes have changed.
//
// Reads are rejected until a pass has counted all of the total's sums, and from the first difference that a pass finds.

import type { ClusterManager } from '@actor/cluster';
import { ActorError, ask, durable, protocol, tell } from '@actor/core';
import { messageOf, pause, type PrepareView } from '@actor/core/plugin';
import type { HostOptions } from './hosting.ts';
import { Recount } from './recount-pass.ts';
import { type AnyTotal, namesOf } from './total.ts';

/** How long a read waits for a recount, and for the first pass after a start, so that a small total is never late. */
const [readWaitMs, firstPassWaitMs] = [3_000, 1_000];
/** How long a node relies on the singleton's last reply that the total can be read. */
const countedKeepMs = 1_000;
/** It exceeds the deadline of a member's `onStart`, so that a member that hangs fails instead of blocking the pass. */
const callTimeoutMs = 90_000;
const [readPollMs, nodesPollMs] = [100, 10_000];

export interface HostedRecount {
  readonly warnings: () => readonly string[];
  readonly reportFailure: (member: string, why: string) => void;
  /** Resolves once the total can be read. A watch waits for that, and a single read soon rejects. */
  readonly awaitCount: PrepareView;
}

export function hostRecount(
  cluster: ClusterManager,
  total: AnyTotal,
  memberType: string,
  options: HostOptions,
): HostedRecount {
  const [{ runtime }, ownNames] = [cluster.system, namesOf(total.options)];
  /** Set while the singleton runs on this node. */
  let status: Recount | undefined;
  let [holdsReadsUntilMs, countedUntilMs] = [Infinity, -Infinity];
  const Singleton = protocol(`${total.name}-recount`, {
    isCounted: ask<readonly string[], boolean>(),
    setCounted: ask<readonly string[], true>(),
    failed: tell<{ member: string; why: string }>(),
  });
  const recount = durable(Singleton, {
    state: () => ({ counted: [] as readonly string[] }),
    onStart: (ctx) =>
      ctx.afterCommit(async () => {
        const { self, stopping: signal } = ctx;
        const [call, { setCounted }] = [{ signal, timeoutMs: callTimeoutMs }, self.ask];
        const own = (status = new Recount({ cluster, total, memberType, call, setCounted }));
        holdsReadsUntilMs = runtime.monotonicMs() + firstPassWaitMs;
        for (let checked = ''; !signal.aborted; await pause(runtime, nodesPollMs, signal)) {
          const nodes = cluster.members().map(({ nodeId, incarnation }) => `${nodeId} ${incarnation}`);
          await own.check(String(nodes.sort()) !== checked).then(
            () => ([checked, holdsReadsUntilMs] = [String(nodes), -Infinity]),
            (error: unknown) => (own.stall = messageOf(error)),
          );
        }
        if (status === own) status = undefined;
      }),
    on: {
      isCounted: ({ state }, names) =>
        status?.awaitsDeploy === true ||
        (runtime.monotonicMs() >= holdsReadsUntilMs && names.every((name) => state.counted.includes(name))),
      setCounted({ state }, names) {
        if (String(state.counted) !== String(names)) state.counted = names;
        return true as const;
      },
      failed: (_, { member, why }) => status?.addFailure(member, why),
    },
  });
  const singleton = cluster.singleton(recount, { ...options, name: 'main', hooks: { library: 'helper' } });
  return {
    warnings: () => [...(status?.warnings() ?? [])],
    reportFailure: (member, why) => void singleton.tell.failed({ member, why }),
    async awaitCount(_, { isWatch, signal }) {
      for (const startMs = runtime.monotonicMs(); runtime.monotonicMs() >= countedUntilMs;) {
        signal.throwIfAborted();
        const isLate = runtime.monotonicMs() >= startMs + readWaitMs;
        const why = `The total "${total.name}" is being recounted. Retry later.`;
        if (isLate && !isWatch) throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', why, { outcome: 'none' });
        if (await singleton.ask.isCounted(ownNames, { timeoutMs: readWaitMs }).catch(() => false))
          countedUntilMs = runtime.monotonicMs() + countedKeepMs;
        else await pause(runtime, isLate ? readWaitMs : readPollMs, signal);
      }
    },
  };
}
