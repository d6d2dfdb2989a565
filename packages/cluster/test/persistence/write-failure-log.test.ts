import { ask, durable, memoryStateStore, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { LogRecorder, World } from '../world.ts';

const Note = protocol('note', { write: ask<string>() });
const note = durable(Note, {
  state: () => ({ text: '' }),
  on: { write: (ctx, text) => void (ctx.state.text = text) },
});

/** Returns the warnings after five writes of this size have failed. */
async function warningsAfterWrites(bytes: number) {
  const [world, log] = [new World(), new LogRecorder()];
  const { simulation } = world;
  const node = await world.start('a', { joinAddresses: [], logger: log.logger });
  const store = memoryStateStore({ totalMaxBytes: 10_000, valueMaxBytes: 10_000 });
  const entities = node.entities(note, { store, stateLoss: 'accepted' });
  await simulation.settle(entities.get('first').ask.write('x'.repeat(6_000)));
  const before = log.lines.length;

  const write = (id: string) => entities.get(id).ask.write('x'.repeat(bytes));
  const results = await simulation.settle(Promise.allSettled([...'abcde'].map(write)));
  await simulation.advance(1_000);

  expect(results.map(({ status }) => status)).toEqual(Array(5).fill('rejected'));
  return log.lines.slice(before).filter(({ level }) => level === 'warn');
}

test('a full store is logged once, also if its two limits are equal', async () => {
  expect(await warningsAfterWrites(6_000)).toMatchObject([
    { message: expect.stringContaining('the store is full') },
  ]);
});

test('other failed writes are logged once, and then counted', async () => {
  expect(await warningsAfterWrites(20_000)).toMatchObject([
    { fields: { err: { code: 'ACTOR_STORAGE_FULL' } } },
    { fields: { suppressed: 4 } },
  ]);
});
