// Hosts the singleton that recounts a total, and stores the tombstones of its deleted groups. It makes a pass when it
// starts, and whenever the cluster's nodes have changed.
//
// Reads wait for that pass, unless an earlier one has counted the same `appVersion` on a node that still runs. Functions
// can change under the same version, so reads also wait from the first difference that a pass finds.

import type { ClusterManager, StoredEntity } from '@actor/cluster';
import { ActorError, ask, type AskOptions, collection, durable, protocol, tell } from '@actor/core';
import { pause, type PrepareView, retry } from '@actor/core/plugin';
import type { HostOptions } from './hosting.ts';
import { type Code, type Counted, isTransient, Recount } from './recount-pass.ts';
import { memberKeyOf } from './total-group.ts';
import { type AnyTotal, namesOf } from './total.ts';

const [readWaitMs, readPollMs] = [3_000, 100];
/** How long a node relies on the singleton's last reply that the total can be read. */
const countedKeepMs = 1_000;
/** It exceeds the deadline of a member's `onStart`, so that a member that hangs fails instead of blocking the pass. */
const callTimeoutMs = 90_000;

/** The time of each group's last deletion, under a hash of its id. */
const Tombstones = collection<number>('deleted-groups');

export interface HostedRecount {
  readonly ownCode: () => Code;
  readonly warnings: () => readonly string[];
  readonly reportFailure: (member: string, why: string) => void;
  /** Resolves once the total can be read. A watch waits for that, and a single read soon rejects. */
  readonly awaitCount: PrepareView;
  readonly markDeleted: (group: string, call?: AskOptions) => Promise<void>;
  readonly readDeletedMs: (group: string, signal: AbortSignal) => Promise<number | undefined>;
}

export function hostRecount(
  cluster: ClusterManager,
  total: AnyTotal,
  memberType: string,
  options: HostOptions,
): HostedRecount {
  const { runtime } = cluster.system;
  let code: Code | undefined;
  const ownCode = () =>
    (code ??= { names: namesOf(total.options), version: cluster.inspect().appVersion ?? '' });
  /** Set while the singleton runs on this node. */
  let status: Recount | undefined;
  let countedUntilMs = -Infinity;
  const Singleton = protocol(`${total.name}-recount`, {
    isReadable: ask<Code, boolean>(),
    setCounted: ask<Partial<Counted>, true>(),
    markDeleted: ask<string>(),
    failed: tell<{ member: string; why: string }>(),
  });
  const recount = durable(Singleton, {
    state: (): Counted => ({ names: [], version: '', nodes: [] }),
    onStart: (ctx) =>
      ctx.afterCommit(async () => {
        const [call, { setCounted }] = [{ signal: ctx.stopping, timeoutMs: callTimeoutMs }, ctx.self.ask];
        const started = (status = new Recount({ cluster, total, memberType, call, ownCode, setCounted }));
        await started.run();
        if (status === started) status = undefined;
      }),
    on: {
      isReadable: ({ state }, reader) => status?.isReadable(state, reader) ?? false,
      setCounted(ctx, counted) {
        ctx.state = { ...ctx.state, ...counted };
        return true as const;
      },
      markDeleted: (ctx, key) => ctx.collection(Tombstones).put(key, ctx.now()),
      failed: (_, { member, why }) => status?.addFailure(member, why),
    },
  });
  const readStored = async (stored: StoredEntity | undefined, key: string) =>
    stored?.getItem(Tombstones, key);
  const hooks = { library: 'helper', readStored } as const;
  const singleton = cluster.singleton(recount, { ...options, name: 'main', hooks });
  return {
    ownCode,
    warnings: () => [...(status?.warnings() ?? [])],
    reportFailure: (member, why) => void singleton.tell.failed({ member, why }),
    // The pause gives each change after the deletion a later time.
    markDeleted: (group, call) =>
      singleton.ask.markDeleted(memberKeyOf(group), call).then(() => pause(runtime, 1)),
    readDeletedMs: (group, signal) =>
      retry(() => cluster.readStored(`${Singleton.name}.main`, 'main', memberKeyOf(group), { signal }), {
        runtime,
        signal,
        shouldRetry: isTransient,
        delayMs: () => readPollMs,
      }),
    async awaitCount(_, { isWatch, signal }) {
      for (const startMs = runtime.monotonicMs(); runtime.monotonicMs() >= countedUntilMs;) {
        signal.throwIfAborted();
        const isLate = runtime.monotonicMs() >= startMs + readWaitMs;
        const why = `The total "${total.name}" is being recounted. Retry later.`;
        if (isLate && !isWatch) throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', why, { outcome: 'none' });
        if (await singleton.ask.isReadable(ownCode(), { timeoutMs: readWaitMs }).catch(() => false))
          countedUntilMs = runtime.monotonicMs() + countedKeepMs;
        else await pause(runtime, isLate ? readWaitMs : readPollMs, signal);
      }
    },
  };
}
