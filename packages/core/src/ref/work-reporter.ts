// Counts work that an actor does outside its handlers as one of its messages, so that metrics, inspections and the
// console include it.

import type { ActorRef } from '../contract/ref.ts';
import { RefHandle } from './ref-handle.ts';

/**
 * Returns a function that counts an outcome as that of `message`, and records the error of a failure.
 * @param ref - Any ref of the actor system.
 * @experimental
 */
export function createWorkReporter(
  ref: ActorRef,
  protocol: string,
  message: string,
): (outcome: 'ok' | 'refused' | 'cancelled' | { readonly entity: string; readonly error: unknown }) => void {
  const { counts, runtime } = RefHandle.kernelOf(ref);
  const ofProtocol = counts.getOrCreate(protocol);
  const ofMessage = ofProtocol.getOrCreate(message);
  return (outcome) => {
    counts.workCount += 1;
    if (typeof outcome === 'string') return void (ofMessage[outcome] += 1);
    ofMessage.failed += 1;
    ofProtocol.failures.add({
      ...outcome,
      protocol,
      message,
      actor: outcome.entity,
      atMs: Math.floor(runtime.wallMs()),
    });
  };
}
