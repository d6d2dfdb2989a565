import { actor, ActorSystem, ask, bounded, pool, protocol } from '@actor/core';
import { shown } from '@actor/core/plugin';
import { expect, test } from 'vitest';

const Desk = protocol('desk', { ask: ask() });
const desk = actor(Desk, { on: { ask() {} } });
const text = '5000' as unknown as number;

test.each([
  ['askTimeoutMs', () => new ActorSystem({ askTimeoutMs: text })],
  ['timeoutMs', () => new ActorSystem().spawn(desk).ask.ask(undefined, { timeoutMs: text })],
  ['deadlineMs', () => new ActorSystem().stop({ deadlineMs: text })],
  ['bufferMax', () => new ActorSystem().events({ bufferMax: text })],
  ['size', () => pool(desk, { size: text, policy: 'random' })],
  ['capacity', () => bounded(text)],
])('the error for a string passed as the number %s shows the value in quotes', async (name, use) => {
  const message = expect.stringMatching(new RegExp(`${name}.*"5000"`)) as string;
  await expect((async () => use())()).rejects.toMatchObject({ code: 'ACTOR_CONFIG_INVALID', message });
});

test('an invalid value is shown briefly, without the contents of objects', () => {
  const values = [5n, null, undefined, Number.NaN, { password: 'x' }, ['x'], () => 'x', Object.create(null)];
  expect(values.map(shown)).toEqual([
    '5n',
    'null',
    'undefined',
    'NaN',
    'an object',
    'an array',
    'a function',
    'an object',
  ]);
  expect(shown('x'.repeat(1_000)).length).toBeLessThan(70);
  expect(shown('ada 😀'.slice(0, -1))).toMatch(/^"ada \\ud83d", which contains half of a character/);
});
