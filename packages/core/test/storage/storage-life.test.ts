import { describe, expect, test } from 'vitest';
import { StorageLife } from '../../src/plugin/index.ts';

/** Creates a storage lifecycle with the given results for each open, and records its closes. */
function storage(opens: readonly Promise<string>[]) {
  const events: string[] = [];
  let next = 0;
  const lifecycle = new StorageLife<string>({
    open: () => opens[next++] ?? Promise.reject(new Error('once too often')),
    close: async (store) => void events.push(`closed ${store}`),
  });
  return { life: lifecycle, notes: events };
}

describe('StorageLife', () => {
  test('a storage is available only between its start and its stop', async () => {
    const { life: lifecycle, notes: events } = storage([Promise.resolve('a')]);
    expect(() => lifecycle.store).toThrow(expect.objectContaining({ code: 'ACTOR_NODE_NOT_STARTED' }));
    await Promise.all([lifecycle.start(), lifecycle.start()]);
    expect(lifecycle.store).toBe('a');
    await Promise.all([lifecycle.stop(), lifecycle.stop()]);
    expect(events).toEqual(['closed a']);
    expect(() => lifecycle.store).toThrow(expect.objectContaining({ code: 'ACTOR_NODE_STOPPED' }));
    await expect(lifecycle.start()).rejects.toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
  });

  test('a storage can be started again after a failed start', async () => {
    const { life: lifecycle } = storage([Promise.reject(new Error('busy')), Promise.resolve('b')]);
    await expect(lifecycle.start()).rejects.toThrow('busy');
    await lifecycle.start();
    expect(lifecycle.store).toBe('b');
  });

  test('a storage closes what it opened if it is stopped or aborted during the start', async () => {
    const stopped = storage([Promise.resolve('c')]);
    const start = stopped.life.start();
    await stopped.life.stop();
    await expect(start).rejects.toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
    expect(stopped.notes).toEqual(['closed c']);

    const aborted = storage([Promise.resolve('d')]);
    const controller = new AbortController();
    const other = aborted.life.start({ signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(other).rejects.toThrow('enough');
    expect(aborted.notes).toEqual(['closed d']);
  });

  test("a stop or an abort signal cancels a storage's pending open with its reason", async () => {
    const open = (signal: AbortSignal): Promise<string> =>
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    const lifecycle = new StorageLife<string>({ open, close: () => Promise.resolve() });
    const starter = new AbortController();
    const aborted = lifecycle.start({ signal: starter.signal });
    starter.abort(new RangeError('enough'));
    await expect(aborted).rejects.toThrow('enough');
    const start = lifecycle.start();
    await lifecycle.stop();
    await expect(start).rejects.toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
  });
});
