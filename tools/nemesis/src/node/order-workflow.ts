// The workflow of the test application. Each step reports its execution to the test process.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs } from '../clock.ts';
import { stepCount } from '../messages.ts';
import type { Packages } from './packages.ts';
import { report } from './report.ts';

/** Steps take a while, so that faults interrupt them. */
const stepMs = 300;

export function orderWorkflow({ core, workflow }: Packages) {
  const Order = core.protocol('order', { run: core.ask<void, string[]>() });
  return workflow.workflow(
    Order,
    async (run) => {
      const receipts: string[] = [];
      for (let step = 0; step < stepCount; step += 1) {
        const call = { run: run.id, step, earlierReceipts: [...receipts], requestedMs: nowMs() };
        const receipt = await run.step(`step-${step}`, async ({ key }) => {
          const effect = { ...call, idempotencyKey: key, receipt: randomUUID(), startedMs: nowMs() };
          await report({ kind: 'effect', effect });
          await sleep(stepMs);
          return effect.receipt;
        });
        receipts.push(receipt);
        if (step === 0) await run.sleep('wait', stepMs);
      }
      return receipts;
    },
    // The release 4187d223 needs this option.
    { strict: true },
  );
}
