import { describe, expect, test } from 'vitest';
import { Simulation } from '@actor/core/testkit';
import { runShutdownSteps, completesWithin } from '../../src/primitives/shutdown.ts';
import { LogRecorder } from '../world.ts';

const simulation = new Simulation();
const runtime = simulation.runtime('a');
const never = (): Promise<void> => new Promise(() => {});

describe('runShutdownSteps', () => {
  test('shutdown steps run in order, and continue after one fails or hangs', async () => {
    const logs = new LogRecorder();
    const executed: string[] = [];
    const step = (name: string, share: number, run: () => Promise<void>) => ({
      name,
      share,
      run: (deadlineMs: number) => {
        executed.push(`${name} ${deadlineMs}`);
        return run();
      },
    });
    const startMs = simulation.nowMs;
    const steps = [
      step('hangs', 0.5, never),
      step('fails', 0.5, () => Promise.reject(new Error('broken'))),
      step('throws', 0.5, () => {
        throw new Error('broken synchronously');
      }),
      step('works', 1, () => Promise.resolve()),
    ];
    await simulation.settle(runShutdownSteps(steps, { deadlineMs: 1_000, runtime, logger: logs.logger }));
    expect(executed).toEqual(['hangs 500', 'fails 250', 'throws 250', 'works 500']);
    expect(simulation.nowMs - startMs).toBe(500);
    expect(logs.at('warn')).toHaveLength(3);
  });
});

describe('completesWithin', () => {
  test('completesWithin resolves to true if the body finishes in time', async () => {
    expect(await simulation.settle(completesWithin(runtime, 100, () => Promise.resolve('done')))).toBe(true);
  });

  test('completesWithin resolves to false and aborts the signal if the body times out', async () => {
    let seen: AbortSignal | undefined;
    const isDone = completesWithin(runtime, 100, (signal) => {
      seen = signal;
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('late'))));
    });
    expect(await simulation.settle(isDone)).toBe(false);
    expect(seen?.aborted).toBe(true);
  });

  test('completesWithin rejects with the error of the body', async () => {
    const failing = completesWithin(runtime, 100, () => Promise.reject(new Error('broken')));
    await expect(simulation.settle(failing)).rejects.toThrow('broken');
  });
});
