// The steps with which an incarnation leaves the cluster gracefully: deregister from discovery, flush the outgoing messages, and notify the
// members.

import type { CompleteConfig } from '../config/config.ts';
import { type ShutdownStep, completesWithin } from '../primitives/shutdown.ts';
import type { Components } from './components.ts';

/**
 * How long a leaving node waits for members to acknowledge its last pub/sub notice, which says that all
 * values it has published were delivered. If a member misses the notice, its subscribers are merely told that
 * they may have missed values.
 */
const topicFlushAckTimeoutMs = 250;

export function leavingSteps(components: Components, config: CompleteConfig): readonly ShutdownStep[] {
  const { discovery, remoting, directorySync, membership } = components;
  const { nodeId, runtime } = config;
  let isFlushed = false;
  const flush = async (ms: number): Promise<void> => {
    directorySync?.beginFlush();
    isFlushed = await completesWithin(runtime, ms, async (signal) => remoting?.flushed({ signal }));
  };
  const announce = async (ms: number): Promise<void> => {
    if (isFlushed)
      await completesWithin(runtime, Math.min(ms, topicFlushAckTimeoutMs), async () =>
        directorySync?.announceFlushed(),
      );
  };
  return [
    { name: 'deregister', share: 0.2, run: async () => discovery?.deregister(nodeId) },
    { name: 'flush', share: 0.5, run: flush },
    { name: 'announce', share: 0.3, run: announce },
    { name: 'leave', share: 0.9, run: async () => membership?.leave() },
  ];
}
