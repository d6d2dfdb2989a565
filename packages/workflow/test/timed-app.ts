// An application with every kind of work that is due at a time. It records the minute in which each of them happens.

import { defineApp } from '@actor/cluster';
import { actor, ask, durable, message, protocol, tell } from '@actor/core';
import { sleepOn } from '@actor/testkit';
import { workflow, workflows } from '../src/index.ts';

const minuteMs = 60_000;
const Timers = protocol('timers', { start: ask() });
const Stored = protocol('stored', { start: ask(), ring: tell<number>(), fail: tell() });
const Job = protocol('job', { run: ask<string, void>() });

export const timedErrors = [/planted/, /timed out/];

/** The minutes since the start, by event. */
export const timedEvents = {
  every: [25, 50, 75],
  after: [100],
  passivated: [105],
  reminder: [70, 140, 210],
  'outbox retry': [0, 0, 0, 0, 1, 2, 5, 10],
  'limited step': [0, 20, 40],
  'slow step': [30],
  'step timeout': [45],
  'step after a sleep': [45, 55, 75],
  'run sleep': [175],
};

export function createTimedApp() {
  let [startMs, events] = [0, {} as Record<string, number[]>];
  // The margin is for clocks that are behind, and the rounding for the delays of messages.
  const record = (name: keyof typeof timedEvents) =>
    (events[name] ??= []).push(Math.floor((Date.now() - startMs + 1_000) / minuteMs));

  const timers = actor(Timers, {
    onStop: () => void (events['passivated'] = [Math.round((Date.now() - startMs) / (5 * minuteMs)) * 5]),
    on: {
      start(ctx) {
        const timer = ctx.every(25 * minuteMs, () => void (record('every') === 3 && timer.cancel()));
        ctx.after(100 * minuteMs, () => void record('after'));
      },
    },
  });
  const stored = durable(Stored, {
    state: () => ({}),
    on: {
      start(ctx) {
        ctx.remind('ring', { afterMs: 70 * minuteMs }, message('ring', 2));
        ctx.outbox(Stored, 'failing').tell.fail();
      },
      ring(ctx, left) {
        record('reminder');
        if (left > 0) ctx.remind('ring', { afterMs: 70 * minuteMs }, message('ring', left - 1));
      },
      fail() {
        if (record('outbox retry') < 8) throw new Error('planted');
      },
    },
  });

  const host = defineApp((cluster) => {
    const job = workflow(Job, async (run, kind) => {
      if (kind === 'limited')
        return run.step('send', () => void record('limited step'), {
          limit: { name: 'rate', perSecond: 1 / 1_200 },
        });
      await run.step('slow', () => sleepOn(cluster, 30 * minuteMs).then(() => void record('slow step')), {
        timeoutMs: 60 * minuteMs,
      });
      const hang = run.step(
        'hang',
        ({ signal }) => sleepOn(cluster, 60 * minuteMs, signal).finally(() => record('step timeout')),
        {
          timeoutMs: 15 * minuteMs,
          retry: { max: 0, exhausted: 'throw' },
        },
      );
      await hang.catch(() => {});
      for (const pauseMinutes of [10, 20, 100]) {
        await run.step('poll', () => void record('step after a sleep'));
        await run.sleep('pause', pauseMinutes * minuteMs);
      }
      await run.step('end', () => void record('run sleep'));
    });
    const types = [
      cluster.entities(timers, { passivateAfterMs: 4.5 * minuteMs }),
      cluster.entities(stored),
    ] as const;
    const jobs = workflows(cluster, job);
    return {
      async start() {
        // The first call after a crash waits for the owners of the shards.
        await Promise.all(['slow', '1', '2', '3'].map((id) => jobs.get(id).status()));
        [startMs, events] = [Date.now(), {}];
        await Promise.all([
          ...types.map((type) => type.get('a').ask.start()),
          jobs.get('slow').start('slow'),
          ...['1', '2', '3'].map((id) => jobs.get(id).start('limited')),
        ]);
      },
    };
  });
  return { host, readEvents: () => events };
}
