import { ask, durable, memoryStateStore, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { LogRecorder, World } from '../world.ts';

const Note = protocol('note', { write: ask<string>() });
const note = durable(Note, {
  state: () => ({ text: '' }),
  on: { write: (ctx, text) => void (ctx.state.text = text) },
});

test('the writes that a full store rejects are logged once, and then counted', async () => {
  const [world, log] = [new World(), new LogRecorder()];
  const { simulation } = world;
  const node = await world.start('a', { joinAddresses: [], logger: log.logger });
  const store = memoryStateStore({ totalMaxBytes: 10_000, valueMaxBytes: 10_000 });
  const entities = node.entities(note, { store, stateLoss: 'accepted' });
  const write = (id: string) => entities.get(id).ask.write('x'.repeat(6_000));
  await simulation.settle(write('first'));

  const results = await simulation.settle(Promise.allSettled([...'abcde'].map(write)));
  await simulation.advance(1_000);

  expect(results.map(({ status }) => status)).toEqual(Array(5).fill('rejected'));
  expect(
    log.lines.filter(({ level, message }) => level === 'warn' && message.includes('failed to persist')),
  ).toMatchObject([{ fields: { err: { code: 'ACTOR_STORAGE_FULL' } } }, { fields: { suppressed: 4 } }]);
});
