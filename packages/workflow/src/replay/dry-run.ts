// Replays a history without running a step or changing anything, to find out which steps the workflow
// function requests.

import type { Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { emptyHistory, type Receipt } from '../history/history.ts';
import { Replay, type ReplayInput } from './replay.ts';
import { RunApi } from './run-api.ts';
import type { RoundOptions, RunServices } from './run-services.ts';
import type { ValueCodec } from '../history/values.ts';

export interface DryRunOptions extends Omit<RoundOptions, 'services'> {
  readonly history: ReplayInput;
  readonly node: { readonly values: ValueCodec; readonly runtime: Runtime };
  /**
   * How long to wait for the workflow function to request its next step while it awaits an ordinary promise.
   */
  readonly lateMs: number;
  /** Called with each reply that the workflow function gives to an ask. */
  readonly onReply?: (receipt: Receipt) => void;
}

const never = (): Promise<never> => new Promise(() => {});

/**
 * Replays as much of the history as possible, and returns the replay. If the code doesn't match the history,
 * the replay's `isCatchingUp` is true.
 */
export async function dryRun(options: DryRunOptions): Promise<Replay> {
  const { workflow, history, lateMs, bounds, onReply = () => {} } = options;
  const { values, runtime } = options.node;
  const services: RunServices = {
    values,
    runtime,
    isInStep: () => false,
    holdContext: runtime.asyncContext(),
    isUpgraded: true,
    readView: never,
    startChild: never,
    cancelChild: never,
  };
  let changed = new AbortController();
  const replay = new Replay(history, workflow.version, bounds, () => changed.abort());
  RunApi.start({
    ...options,
    replay,
    services,
    answer: onReply,
    onReplayedAnswer: onReply,
    onProgress() {},
    onUnhandled() {},
    history: emptyHistory(),
    keyOf: () => '',
  });
  for (;;) {
    await new Promise<void>((resolve) => runtime.macrotask(resolve));
    if (replay.deliverNext()) continue;
    if (!(replay.isCatchingUp || replay.isIdle) || replay.end !== undefined) return replay;
    changed = new AbortController();
    await pause(runtime, lateMs, changed.signal);
    if (!changed.signal.aborted) return replay;
  }
}
