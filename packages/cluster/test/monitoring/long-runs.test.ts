import { actor, ask, protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { LogRecorder, World } from '../world.ts';

const Worker = protocol('worker', { hang: tell<void>(), take: ask<number, void>() });

test('a long-running handler is logged once, and listed by inspect() until it finishes', async () => {
  const world = new World();
  const logs = new LogRecorder();
  const node = await world.start('a', { joinAddresses: [], logger: logs.logger });
  let finish = (): void => {};
  const worker = actor(Worker, {
    on: {
      hang: () => new Promise<void>((resolve) => (finish = resolve)),
      take: (_ctx, ms) => new Promise<void>((resolve) => void world.simulation.after(ms, resolve)),
    },
  });
  const [stuck, busy] = ['stuck', 'busy'].map((name) => node.registerActor(worker, { name }));
  stuck?.tell.hang();
  for (let times = 0; times < 40; times += 1) {
    const answer = busy?.ask.take(900);
    await world.simulation.advance(1_000);
    await answer;
  }
  const [run, ...others] = node.inspect().longRuns;
  expect(others).toEqual([]);
  expect(run).toMatchObject({ actor: stuck?.address, message: 'hang' });
  expect(run?.forMs).toBeGreaterThan(37_000);
  expect(run?.forMs).toBeLessThanOrEqual(40_000);
  const warnings = logs.lines.filter(({ message }) =>
    message.startsWith('a handler has been running for a long time'),
  );
  expect(warnings).toMatchObject([{ level: 'warn', fields: { actor: stuck?.address, message: 'hang' } }]);
  finish();
  await world.simulation.advance(1);
  expect(node.inspect().longRuns).toEqual([]);
  await world.stop();
});
