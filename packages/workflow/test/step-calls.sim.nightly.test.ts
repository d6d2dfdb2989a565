// Steps that ignore their signal stream numbers to an entity, through timeouts, cancellations and faults. The model:
// the entity has each execution's acknowledged calls, once and in order, and at most the one call that was on its way
// when the execution was abandoned. If links only stall, that call is handled before the run's next execution starts.
// Some executions leave an error unhandled. None of those gives the run its result, and no error reaches the process.

import { replicatedState } from '@actor/cluster';
import { ask, durable, type Interceptor, protocol } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { fileStorage, raft } from '@actor/raft';
import { simulate } from '@actor/testkit';
import { type Fault } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { workflow, workflows } from '../src/index.ts';
import { ids, Job } from './world.ts';

type Token = readonly [execution: number, position: number];

const Text = protocol('text', { append: ask<Token>(), read: ask<void, Token[]>() });
const createText = (onAppend: (token: Token) => void) =>
  durable(Text, {
    state: () => ({ tokens: [] as Token[] }),
    on: {
      append({ state }, token) {
        onAppend(token);
        state.tokens.push(token);
      },
      read: ({ state }) => state.tokens,
    },
  });

interface Execution {
  readonly runId: string;
  readonly signal: AbortSignal;
  acknowledged: number;
  /** The number of calls that were made before the execution was abandoned. */
  allowed: number;
  hasReturned: boolean;
  /** True one macrotask after the return. Until then a call is an open one, for which the step waits. */
  isPastReturn: boolean;
}

const runIds = ids(4);

/** Each stall is too short to end a lease. */
const stalls = Array.from({ length: 30 }, (_, at): Fault => ({
  kind: 'clog',
  to: [`node-${(at % 3) + 1}`],
  atMs: 5_000 + at * 800,
  forMs: 700,
}));
const cases = seeds({ first: 1, count: 10 }).flatMap((seed) =>
  ['failures', 'stalls'].map((mode) => ({ seed, mode })),
);

test.each(cases)('an abandoned execution sends nothing more ($mode, seed $seed)', async ({ seed, mode }) => {
  const executions: Execution[] = [];
  const isReplaced = (one: Execution): boolean =>
    one !== executions.findLast(({ runId }) => runId === one.runId);
  const isAbandoned = (one: Execution): boolean => one.signal.aborted || one.isPastReturn || isReplaced(one);
  const lateEffects: Token[] = [];
  const text = createText((token) => {
    if (mode === 'stalls' && isReplaced(executions[token[0]]!)) lateEffects.push(token);
  });
  /** A step that has returned still waits for its open call, which may therefore be retried. */
  const isLate = ([number, position]: Token): boolean => {
    const execution = executions[number]!;
    return execution.signal.aborted || isReplaced(execution) || position >= execution.allowed;
  };
  const lateSends: Token[] = [];
  let lateCalls = 0;
  /** The executions that have left an error unhandled before they returned, and those whose result a run has got. */
  const [careless, succeeded] = [new Set<number>(), new Set<number>()];
  const watchSends: Interceptor = {
    send({ name, payload }, next) {
      if (name === 'append' && isLate(payload as Token)) lateSends.push(payload as Token);
      return next();
    },
  };
  await simulate({
    seed,
    durationMs: 50_000,
    faults: mode === 'stalls' ? { faults: stalls } : ['partition', 'pause', 'crash', 'leave', 'clog'],
    config: {
      consensus: raft({ storage: fileStorage({ dir: 'data', segmentBytes: 1_048_576 }) }),
      interceptors: [watchSends],
    },
    workload({ cluster, every }) {
      const { runtime } = cluster.system;
      const store = replicatedState();
      const job = workflow(Job, async (run) => {
        const winner = await run.step(
          'stream',
          async ({ entities, signal }) => {
            const own = {
              runId: run.id,
              signal,
              acknowledged: 0,
              allowed: 0,
              hasReturned: false,
              isPastReturn: false,
            };
            const number = executions.push(own) - 1;
            const { append } = entities(Text).get(run.id).ask;
            const stream = async (): Promise<void> => {
              for (let position = 0; position < 20; position += 1) {
                if (isAbandoned(own)) lateCalls += 1;
                else own.allowed = position + 1;
                await append([number, position], { repeats: 'accepted' });
                own.acknowledged += 1;
                await pause(runtime, runtime.random() * 1_000);
              }
            };
            if (number % 2 === 0)
              void pause(runtime, runtime.random() * (number % 4 === 0 ? 2_000 : 15_000)).then(() => {
                if (!own.hasReturned) careless.add(number);
                throw new Error('unhandled');
              });
            await Promise.race([stream(), pause(runtime, 3_000 + runtime.random() * 8_000)]);
            own.hasReturned = true;
            runtime.macrotask(() => (own.isPastReturn = true));
            return number;
          },
          { timeoutMs: 7_000, retry: { max: 1, minMs: 1, exhausted: 'throw' } },
        );
        succeeded.add(winner);
      });
      cluster.entities(text, { store, shards: 3 });
      const jobs = workflows(cluster, job, {
        store,
        shards: 4,
        keepMs: 0,
        deployGapMs: 0,
        stopTimeoutMs: 100,
      });
      every(1_000, async () => {
        const one = jobs.get(runIds[Math.floor(runtime.random() * runIds.length)]!);
        const options = { timeoutMs: 1_000 };
        await (runtime.random() < 0.1 ? one.cancel('stop', options) : one.start('', options)).catch(() => {});
      });
    },
    async check({ cluster }) {
      for (const id of runIds) await workflows(cluster, Job).get(id).delete({ cancel: true });
      const texts = await Promise.all(runIds.map((id) => cluster.entities(Text).get(id).ask.read()));
      for (const [number, { acknowledged, allowed }] of executions.entries()) {
        const positions = texts.flat().flatMap(([from, position]) => (from === number ? position : []));
        expect(positions).toEqual([...positions.keys()]);
        expect(positions.length).toBeGreaterThanOrEqual(acknowledged);
        expect(positions.length).toBeLessThanOrEqual(allowed);
      }
    },
  });
  expect(lateSends).toEqual([]);
  expect(lateEffects).toEqual([]);
  expect([...succeeded].filter((number) => careless.has(number))).toEqual([]);
  expect(careless.size).toBeGreaterThan(0);
  expect(lateCalls).toBeGreaterThan(0);
});
