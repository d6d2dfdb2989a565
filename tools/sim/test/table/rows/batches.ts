// Batches: each job of `startAll` runs once, whether it stays in its batch or moves out.
import assert from 'node:assert/strict';
import { ask, protocol } from '@actor/core';
import { sleepOn } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { Provider } from '../provider.ts';
import type { Call, Row } from '../row.ts';

const newsletter = workflow(
  protocol('newsletter', { run: ask<{ text: string; movesOut: boolean }, string>() }),
  async (run, { text, movesOut }, send: (key: string, text: string) => Promise<void>) => {
    if (movesOut) await run.sleep('later', 3_000);
    await run.step('send', ({ key }) => send(key, text));
    return text;
  },
);

export const batches: Row = {
  feature: 'batches',
  create(world) {
    const mailer = new Provider(world);
    const idsByCall = new Map<Call, readonly string[]>();
    // At ten times the size, the first call needs two batches.
    const jobsOf = (call: Call): readonly Call[] =>
      Array.from({ length: call.number === 0 ? 11 * world.scale : 3 }, (_, at) => ({
        ...call,
        text: `${call.text} ${at}`,
      }));
    return {
      entityOf: ({ id }) => ({ type: 'newsletter', id: `${id}/batch-0` }),
      hostEarlier: () => ({}),
      host(cluster) {
        const send = (key: string, text: string): Promise<void> => {
          mailer.request(key, text);
          return sleepOn(cluster, 1_000 / world.scale);
        };
        const newsletters = workflows(cluster, newsletter, { args: () => send });
        return {
          async call(call) {
            const inputs = jobsOf(call).map(({ text }, at) => ({ text, movesOut: at === 1 }));
            idsByCall.set(call, await newsletters.startAll(inputs, { key: call.id }));
          },
          remove: ({ id }) => newsletters.get(`${id}/batch-0`).cancel(),
          async erase(_, calls) {
            const ids = calls.flatMap((call) => idsByCall.get(call) ?? []);
            await Promise.all(ids.map((id) => newsletters.get(id).delete({ cancel: true })));
          },
          async check(_, calls) {
            mailer.check(calls.flatMap(jobsOf));
            for (const { id, state } of (await newsletters.find({ limit: 1_000 })).items)
              assert(state === 'done' || state === 'cancelled', `the run ${id} is ${state}`);
          },
        };
      },
    };
  },
};
