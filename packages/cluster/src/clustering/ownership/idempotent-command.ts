// Commits a table command that may safely be applied twice. The consensus itself doesn't repeat a proposal whose
// outcome is unknown, as after a broken link or a change of leader.

import { type Consensus, isActorError, type ProposeOptions, type Receipt, type Runtime } from '@actor/core';
import { proposeOptions, retry } from '@actor/core/plugin';
import { commandRetryMs, encode, type TableCommand } from './table-command.ts';

/** Proposes the command until it is committed. @throws the last error, when no time is left for another attempt. */
export function commitIdempotent(
  { consensus, runtime }: { readonly consensus: Pick<Consensus, 'propose'>; readonly runtime: Runtime },
  command: TableCommand & { readonly do: 'leave' | 'upgrade' | 'enable-value' },
  limits: Pick<ProposeOptions, 'timeoutMs' | 'signal'>,
): Promise<Receipt> {
  const { timeoutMs, signal } = proposeOptions.read(limits);
  const untilMs = runtime.monotonicMs() + timeoutMs;
  return retry((leftMs) => consensus.propose(encode(command), { timeoutMs: leftMs, signal }), {
    runtime,
    untilMs,
    signal,
    shouldRetry: (error) => isActorError(error) && error.retryable,
    delayMs: () => commandRetryMs,
  });
}
