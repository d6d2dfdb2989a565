// Limits: every queued step gets a slot, no slot leaks, and a paused limit starts nothing until it is resumed.
import assert from 'node:assert/strict';
import { ask, protocol } from '@actor/core';
import { sleepOn } from '@actor/testkit';
import { limits as limitsOf, workflow, workflows } from '@actor/workflow';
import { Provider } from '../provider.ts';
import type { Call, Row } from '../row.ts';
import { assertRunsEnded, eraseRuns, removeRun } from '../runs.ts';

const Print = protocol('print', { run: ask<{ text: string; printer: string }>() });
const definePrint = (hasLimit: boolean) =>
  workflow(Print, (run, { text, printer }, print: (key: string, text: string) => Promise<void>) =>
    run.step('print', ({ key }) => print(key, text), {
      limit: hasLimit ? { name: printer, atOnce: 1 } : undefined,
    }),
  );

const printerOf = ({ number }: Call): string => (number % 4 === 1 ? 'paused' : 'busy');

export const limits: Row = {
  feature: 'limits',
  create(world) {
    const printers = new Provider(world);
    const printMs = 1_200 / world.scale;
    const starts: { readonly text: string; readonly node: string; readonly atMs: number; endMs: number }[] =
      [];
    let resumedMs = Infinity;
    return {
      entityOf: ({ id }) => ({ type: 'print', id }),
      hostEarlier(cluster) {
        const print = async (key: string, text: string) => printers.request(key, text);
        workflows(cluster, definePrint(false), { args: () => print });
        return {};
      },
      host(cluster) {
        const node = cluster.system.name;
        // The steps of the node's previous process have ended with it.
        for (const start of starts) if (start.node === node) start.endMs = Math.min(start.endMs, world.now());
        const print = (key: string, text: string): Promise<void> => {
          printers.request(key, text);
          starts.push({ text, node, atMs: world.now(), endMs: world.now() + printMs - 1 });
          return sleepOn(cluster, printMs);
        };
        const prints = workflows(cluster, definePrint(true), { args: () => print });
        const [paused, busy] = [limitsOf(cluster).get('paused'), limitsOf(cluster).get('busy')];
        return {
          prepare: () => paused.pause(),
          call: (call) =>
            prints.get(call.id).start({ text: call.text, printer: printerOf(call) }, { subject: call.user }),
          remove: (call) => removeRun(prints, call),
          erase: (user) => eraseRuns(user, prints),
          async check(user, calls) {
            if (resumedMs === Infinity) {
              assert((await paused.status()).isPaused, 'the pause is lost');
              resumedMs = world.now();
              await paused.resume();
            }
            await assertRunsEnded(user, prints);
            printers.check(calls);
            const early = starts.filter(({ atMs }) => atMs < resumedMs);
            for (const call of calls.filter((one) => printerOf(one) === 'paused'))
              assert(!early.some(({ text }) => text === call.text), `${call.id} started during the pause`);
            for (const [at, { text, atMs }] of early.entries())
              assert(atMs >= (early[at - 1]?.endMs ?? 0), `"${text}" started without a free slot`);
            for (const limit of [paused, busy])
              assert.equal((await limit.status()).running, 0, 'a slot is still held');
          },
        };
      },
    };
  },
};
