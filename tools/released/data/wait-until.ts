import { setTimeout as sleep } from 'node:timers/promises';

export async function waitUntil(what: string, isTrue: () => boolean | Promise<boolean>): Promise<void> {
  for (const deadlineMs = Date.now() + 60_000; !(await isTrue()); await sleep(20))
    if (Date.now() > deadlineMs) throw new Error(`Timed out waiting for: ${what}`);
}
